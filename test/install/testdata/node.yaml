image: {repository: localhost/fairlead, pullPolicy: Never}
providers:
  - {name: squid, type: kubernetes, kubernetes: {image: "localhost/squid:dev"}}
defaultProbeURL: $TARGET
temporal:
  evaluation: {service: {clusterIP: $TEMPORAL}}
# The cluster has no DNS, so the rest stands in for it.
api: {service: {clusterIP: $API}}
worker: {service: {clusterIP: $WORKER}}
gateway: {service: {clusterIP: $GATEWAY}}
podSpec:
  hostAliases:
    - {ip: $API, hostnames: [fairlead-api.egress.svc]}
    - {ip: $WORKER, hostnames: [fairlead-worker.egress.svc]}
    - {ip: $TEMPORAL, hostnames: [fairlead-temporal.egress.svc]}
    - {ip: $GATEWAY, hostnames: [fairlead-gateway.egress.svc]}
    - {ip: $NODE, hostnames: [temporal-frontend.temporal.svc]}
