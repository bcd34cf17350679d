# Enables every optional feature of the chart.
image: {repository: localhost/fairlead}
imagePullSecrets: [{name: registry}]
namespaces: [default, kube-public]
env: [{name: OTEL_SERVICE_NAME, value: egress}]
podSpec: {nodeSelector: {pool: system}}
auth:
  tokens:
    - {name: shop, sha256: ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad, scopes: [crawler], quota: {leases: 1000000}}
temporal:
  address: temporal.test:7233
  apiKeySecret: temporal-key
  tls: {enabled: true, caSecret: temporal-ca, clientSecret: temporal-client, serverName: temporal.test}
leases:
  postgres: {secret: postgres}
starter: {replicas: 2}
worker:
  replicas: 2
  extraArgs: [--orphans=report]
  volumes: [{name: ssh, secret: {secretName: ssh}}]
  volumeMounts: [{name: ssh, mountPath: /mnt/ssh}]
  podAnnotations: {note: "a: b"}
  serviceAccountAnnotations: {note: "a: b"}
api:
  replicas: 2
  service: {type: NodePort}
  targets: [{target: shop.example, perProxyPerMinute: 6}]
  catalog: "entries: []"
  tls: {secret: api-tls}
  oidc:
    issuer: https://id.test
    clientID: fairlead
    secret: oidc
    groups: {"cn=sre,dc=test": operator, developers: read}
    groupsClaim: realm_access.roles
    nameClaim: name
    scopes: [profile, roles]
    sessionTTL: 8h
    caSecret: id-ca
gateway:
  replicas: 2
  intercept: {caSecret: crawl-ca, targetCASecret: intranet-ca}
  tls: {secret: gateway-cert}
  clients: {secret: selenium}
addons: {allowRemoteHosts: ["*.example.com"]}
notifications: {secrets: [slack, pager]}
ingress: {enabled: true, className: nginx, host: fairlead.test, tlsSecret: ingress}
networkPolicy:
  enabled: true
  clients: [{namespaceSelector: {matchLabels: {team: crawl}}}]
  monitoring: [{namespaceSelector: {matchLabels: {team: monitoring}}}]
podDisruptionBudget: {enabled: true}
monitoring: {serviceMonitor: true, prometheusRule: true, dashboard: true, labels: {release: prometheus}}
sops:
  keyService:
    enabled: true
    allowedNamespaces: [a, b]
    env: [{name: GNUPGHOME, value: /mnt/pgp}]
    volumes: [{name: pgp, secret: {secretName: sops-pgp}}]
    volumeMounts: [{name: pgp, mountPath: /mnt/pgp}]
