# Traefik's chart has one of these CRDs too.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: gateway-api, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./infrastructure/gateway-api
  interval: 1h
  prune: true
---
# It has the Namespaces of its releases. Traefik's route needs the Gateway of configs.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: controllers, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./infrastructure/controllers
  interval: 1h
  prune: true
  postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}]}
---
# Its Gateway needs the Secret of certificates.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: configs, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./infrastructure/configs
  interval: 1h
  prune: true
  dependsOn: [{name: controllers}]
  postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}]}
---
# An HTTP-01 challenge needs the Gateway first.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: certificates, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./infrastructure/certificates
  interval: 1h
  prune: true
  dependsOn: [{name: configs}]
---
# An operator creates the CRD of one of its objects from the other.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: policies, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./infrastructure/policies
  interval: 1h
  prune: true
  dependsOn: [{name: controllers}]
---
# It has the Namespace of its releases.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./apps/shop
  interval: 1h
  prune: true
  dependsOn: [{name: configs}]
  postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}]}
---
# It needs the CRD of a controller, and has no dependsOn.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: mail, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./apps/mail
  interval: 1h
  prune: true
