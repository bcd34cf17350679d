# Every field of the spec.
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: database}
spec:
  namespace: cnpg-system
  source:
    helm:
      repo: oci://registry.example.com:5000/charts
      chart: cloudnative-pg
      version: ">=0.29.1 <0.30 || ~1.0.0"
      credentialsSecretRef: {name: registry}
  values: |
    replicaCount: 2
  valuesFrom:
    - configMapRef: {name: defaults}
    - secretRef: {name: database, key: values, optional: true}
  releaseName: pg.main
  adopt: true
  allowAdoptChanges: true
  prune: true
  createNamespace: true
  replacePolicy: OnApproval
  removeKubectlFields: true
  ignoreDifferences:
    - {group: apps, kind: Deployment, namespace: cnpg-system, name: operator, jsonPointers: [/spec/replicas, /metadata/annotations/example.com~1note]}
    - {kind: Secret, jsonPointers: [/data]}
  dependsOn: [{name: longhorn}]
  manualSync: true
  approve: 0123456789abcdefghijklmnopqrstuv0123456789abcdefghij
  syncRequest: 7
  suspend: true
  skipHooks: true
  hookTimeout: 60
  title: CloudNativePG
  category: database
  description: PostgreSQL
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: from-git}
spec:
  namespace: shop
  source: {git: {repo: "https://git.example.com/team/shop.git", path: ., revision: main, credentialsSecretRef: {name: git}}}
  replacePolicy: Never
  approve: ""
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: from-a-local-path}
spec:
  namespace: shop
  source: {git: {repo: /srv/git/shop, path: deploy/base}}
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: from-a-file-url}
spec:
  namespace: shop
  source: {git: {repo: "file:///srv/git/shop", path: deploy/..base}}
