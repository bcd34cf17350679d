apiVersion: crawl.example.com/v1alpha1
kind: Proxy
metadata: {name: squid}
spec:
  provider: squid
  attributes: {name: squid}
  healthCheck: {url: "$TARGET", interval: 2s}
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: hello}
spec:
  namespace: hello
  createNamespace: true
  source:
    helm: {repo: "$TARGET/charts", chart: hello, version: ^1.0}
---
# The target serves no git repository. Reporting that exercises the permissions on GitSyncs.
apiVersion: rendimiento.ai/v1alpha1
kind: GitSync
metadata: {name: missing}
spec: {repo: "$TARGET/charts/missing.git"}
