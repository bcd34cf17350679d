apiVersion: v1
kind: Pod
metadata:
  name: test
  annotations:
    "helm.sh/hook": test
---
apiVersion: v1
kind: Pod
metadata:
  name: test-success
  annotations:
    "helm.sh/hook": test-success
---
apiVersion: v1
kind: Pod
metadata:
  name: both
  annotations:
    "helm.sh/hook": "test,post-install"
