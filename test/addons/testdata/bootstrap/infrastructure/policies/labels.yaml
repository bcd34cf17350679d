apiVersion: policy.example/v1
kind: Template
metadata: {name: requiredlabels}
spec: {kind: RequiredLabel}
---
apiVersion: constraints.example/v1
kind: RequiredLabel
metadata:
  name: owner
  annotations: {argocd.argoproj.io/sync-options: SkipDryRunOnMissingResource=true}
spec: {label: owner}
