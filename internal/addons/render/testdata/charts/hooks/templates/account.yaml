apiVersion: v1
kind: ServiceAccount
metadata:
  name: account
  annotations:
    "helm.sh/hook": pre-install
    "helm.sh/hook-delete-policy": never-heard-of
