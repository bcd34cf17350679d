apiVersion: batch/v1
kind: Job
metadata:
  name: late
  annotations:
    "helm.sh/hook": pre-install
    "helm.sh/hook-weight": "5"
    "helm.sh/hook-delete-policy": hook-succeeded,hook-failed
---
apiVersion: batch/v1
kind: Job
metadata:
  name: early
  annotations:
    "helm.sh/hook": pre-install
    "helm.sh/hook-weight": "-5"
    "helm.sh/hook-output-log-policy": "hook-succeeded,hook-failed"
---
apiVersion: batch/v1
kind: Job
metadata:
  name: not-a-number
  annotations:
    "helm.sh/hook": "pre-install, POST-upgrade"
    "helm.sh/hook-weight": "heavy"
    "helm.sh/hook-delete-policy": " Before-Hook-Creation "
---
apiVersion: batch/v1
kind: Job
metadata:
  name: unknown
  annotations:
    "helm.sh/hook": "pre-install,sometime"
---
apiVersion: batch/v1
kind: Job
metadata:
  name: crd-install
  annotations:
    "helm.sh/hook": crd-install
---
apiVersion: batch/v1
kind: Job
metadata:
  name: rollback
  annotations:
    "helm.sh/hook": pre-rollback
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kept
  annotations:
    "helm.sh/resource-policy": keep
