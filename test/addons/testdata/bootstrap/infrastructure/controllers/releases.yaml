{apiVersion: v1, kind: Namespace, metadata: {name: edge}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: operators}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: traefik, namespace: edge}
spec:
  chart: {spec: {chart: charts/traefik, sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}}}
  interval: 1h
  upgrade: {crds: CreateReplace, remediation: {retries: 3}}
  values: {host: "traefik.${DOMAIN}"}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: certs, namespace: operators}
spec:
  chart: {spec: {chart: charts/certs, sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}}}
  interval: 1h
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: policy, namespace: operators}
spec:
  chart: {spec: {chart: charts/policy, sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}}}
  interval: 1h
