# A starting point for production; see docs/operations/install.md. Pass this file to Helm with --values,
# followed by your own. Create the Secrets temporal-client and fairlead-postgres first.

temporal:
  address: temporal-frontend.temporal.svc:7233
  namespace: fairlead
  tls: {caSecret: temporal-client, clientSecret: temporal-client} # ca.crt, tls.crt and tls.key

leases:
  postgres: {secret: fairlead-postgres} # the connection string, in the key uri

starter: {replicas: 2}
worker: {replicas: 2}
api: {replicas: 2}
gateway: {replicas: 2}
podDisruptionBudget: {enabled: true}

networkPolicy:
  enabled: true
  clients: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: crawlers}}}]
  monitoring: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]

# With the Prometheus Operator, also enable serviceMonitor and prometheusRule.
monitoring: {dashboard: true}
