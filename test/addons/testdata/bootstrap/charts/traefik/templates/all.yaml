apiVersion: apps/v1
kind: Deployment
metadata: {name: "{{ .Release.Name }}"}
spec:
  selector: {matchLabels: {app: "{{ .Release.Name }}"}}
  template:
    metadata: {labels: {app: "{{ .Release.Name }}"}}
    spec: {containers: [{name: main, image: "registry.example/app:1"}]}
---
# The route redirects, because the cluster has no pods to forward to.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: "{{ .Release.Name }}"}
spec:
  parentRefs: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: edge, name: edge}]
  hostnames: ["{{ .Values.host }}"]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    filters: [{type: RequestRedirect, requestRedirect: {hostname: login.example, statusCode: 302}}]
