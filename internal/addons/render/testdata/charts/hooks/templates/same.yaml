apiVersion: example.com/v1
kind: Widget
metadata:
  name: same
  annotations:
    "helm.sh/hook": pre-upgrade
---
apiVersion: batch/v1
kind: Job
metadata:
  name: same
  annotations:
    "helm.sh/hook": pre-upgrade
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: same
  annotations:
    "helm.sh/hook": pre-upgrade
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: same
  annotations:
    "helm.sh/hook": pre-upgrade
