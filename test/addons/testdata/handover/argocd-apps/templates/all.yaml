apiVersion: v1
kind: ConfigMap
metadata: {name: beside}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: of-helm, finalizers: [resources-finalizer.argocd.argoproj.io]}
spec:
  project: default
  destination: {namespace: {{ .Release.Namespace }} }
  source: {repoURL: "https://charts.example", chart: web, targetRevision: 1.0.0}
  syncPolicy: {automated: {prune: true}}
