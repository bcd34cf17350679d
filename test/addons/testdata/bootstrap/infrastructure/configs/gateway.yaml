apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: edge}
spec:
  gatewayClassName: traefik
  listeners:
  - name: http
    protocol: HTTP
    port: ${HTTP_PORT}
    allowedRoutes: {namespaces: {from: All}}
  - name: https
    protocol: HTTPS
    port: ${HTTPS_PORT}
    allowedRoutes: {namespaces: {from: All}}
    tls: {mode: Terminate, certificateRefs: [{group: "", kind: Secret, name: site}]}
