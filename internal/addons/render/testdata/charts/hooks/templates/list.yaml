apiVersion: v1
kind: List
metadata:
  name: listed
  annotations:
    helm.sh/hook: post-install,post-delete
    helm.sh/hook-weight: "1"
items:
- apiVersion: v1
  kind: ServiceAccount
  metadata: {name: listed}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: listed}
