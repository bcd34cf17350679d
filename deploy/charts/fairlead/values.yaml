image:
  # Required. A published chart sets it; otherwise build an image with `make image` or the Dockerfile.
  repository: ""
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: [] # [{name: registry}]

crds:
  # Install and upgrade the CRDs. They are retained on uninstall. Disable this for a second
  # release in the same cluster.
  install: true

# Namespaces to watch for Proxies; empty means all. Access to Secrets is limited to match.
namespaces: []

addons:
  # Run the add-on controller, which acts as cluster-admin. Enable it in one release per cluster.
  enabled: true
  # Hosts from which kustomizations may fetch bases and files, such as github.com or "*.example.com".
  allowRemoteHosts: []
  # Limits for the templates of one chart; see docs/addons/reference.md#render-limits.
  render: {} # default: {timeout: 1m, memoryMiB: 512}
  # Limits for one add-on's kustomization, patches or substitution.
  build: {} # default: {timeout: 5m, memoryMiB: 1024}

sops:
  # Runs `sops keyservice` beside the worker, for add-ons with decryption.keyService; see
  # docs/addons/sops-key-service.md. For workload identity, set worker.serviceAccountAnnotations.
  keyService:
    enabled: false
    image: ghcr.io/getsops/sops:v3.13.2-alpine # must have sh
    # Confined add-ons may use it only if their ServiceAccount is in one of these namespaces
    # ("*" for all). They can then decrypt every file that the service can.
    allowedNamespaces: []
    env: []
    volumes: []
    volumeMounts: []
    resources:
      requests: {cpu: 10m, memory: 64Mi}

# Entries of the providers file; see docs/proxies/providers.md. If namespaces is set, a kubernetes
# provider's own namespace must exist. A kvm provider downloads images to the worker's /tmp, so
# allow about 2 GiB of ephemeral storage.
providers:
  - name: squid
    type: kubernetes
# Proxies refuse the private networks and GKE's range for Services. The next two lists apply to each provider that
# has no list of that name. An edit that denies another address replaces the running proxies.
# Further CIDRs to refuse, such as your cluster's Service and pod ranges if they are not private.
denyDestinations: null
# Private addresses and CIDRs that proxies may reach, unless denyDestinations has them.
allowDestinations: null
# Fetched through every proxy whose healthCheck sets no URL, by default every 30 s. It must answer
# 200. This public service returns the caller's address; use your own for a large fleet.
defaultProbeURL: https://checkip.amazonaws.com/

log:
  level: info
  format: json

# Environment variables for every component, such as OTEL_EXPORTER_OTLP_ENDPOINT. A component's
# own env replaces an entry of the same name.
env: []
# Fields merged into every pod spec, such as nodeSelector, tolerations or priorityClassName.
podSpec: {}

# Each is auto, true or false. `helm template` cannot detect either, and Argo CD cannot detect Autopilot.
# These apply to the chart's own pods; a kubernetes provider detects the cluster of its Squid pods itself.
platform:
  # Omit runAsUser, runAsGroup and fsGroup, which OpenShift assigns. auto does so where security.openshift.io/v1
  # is served, unless OpenShift already admits this release with the chart's IDs, as it does with nonroot-v2.
  openShift: auto
  # Request 4Gi of ephemeral storage for the worker's add-on caches, unless worker.resources has an amount.
  # On GKE, auto needs permission to get MutatingWebhookConfigurations.
  autopilot: auto

auth:
  # A Secret with the keys tokens.yaml and read. If empty, the starter generates one with an
  # operator, a crawler and a read token.
  existingSecret: ""
  # Further entries for the generated tokens file: [{name, sha256, scopes, namespaces, quota, byteLimit}].
  tokens: []

settings:
  # Let `fairlead token`, `sites` and `notify`, and the console, store entries in the Secret <release>-settings. Entries in
  # these values take precedence. If this is false, they print the values to set, and the stored entries still apply.
  writable: true

upgradeCheck:
  # Before an upgrade, validate providers, api.targets, api.catalog and auth.tokens in a Job. It uses the starter's
  # podSpec, podLabels and resources.
  enabled: true
  # The Job fails after this time, which includes scheduling its pod and pulling the image.
  activeDeadlineSeconds: 600

temporal:
  # host:port of the frontend. If empty, the chart runs the evaluation server below.
  address: ""
  namespace: default
  # Where people open the Temporal UI, for links. Default with the evaluation server: that of `fairlead console`, http://127.0.0.1:8233.
  uiURL: ""
  apiKeySecret: "" # a Secret with the key api-key
  tls:
    enabled: false # implied by apiKeySecret and by each setting below
    caSecret: "" # a Secret with ca.crt; default: the public roots
    clientSecret: "" # a Secret with tls.crt and tls.key, for mTLS
    serverName: ""
  # One server on SQLite, behind a sidecar that requires a generated client certificate. It retains a week of workflow history.
  evaluation:
    image: temporalio/temporal:1.7.0 # another image starts with an empty database
    proxyImage: haproxy:3.2-alpine # the sidecar; must have sh, cp, cat and cmp
    # Without a volume, the history is lost with the pod. If neither a claim nor a class is named, there is a volume only
    # with addons.enabled, and if leases.volume uses the default StorageClass. With `helm template` or Argo CD, there is one
    # whenever the chart creates the claim of leases.volume, and of the same class. The chart's claim is deleted on uninstall.
    volume:
      enabled: true
      existingClaim: ""
      storageClass: ""
      size: 4Gi
    service: {} # fields merged into the Service spec
    resources:
      requests: {cpu: 100m, memory: 256Mi}

leases:
  # The lease journal of a single API replica. The claim is retained on uninstall.
  volume:
    existingClaim: ""
    storageClass: "" # default: the cluster's default class
    size: 1Gi
  postgres:
    # A Secret with a connection string. Replaces the volume and allows several API replicas.
    # Each replica uses one connection.
    secret: ""
    key: uri
    # Both the failover time after a crash and the timeout of each statement. Raise it for a slow or
    # distant database, equally on all replicas.
    leaderLease: 2s

# The cluster autoscaler may evict every pod except Temporal's evaluation server.
# Each component also accepts extraArgs, env, volumes, volumeMounts, podSpec, podLabels,
# podAnnotations and serviceAccountAnnotations.
starter:
  replicas: 1
  resources:
    requests: {cpu: 20m, memory: 128Mi}

worker:
  replicas: 1
  resources:
    # Renders share the memory limit, or else the request; see docs/addons/reference.md#render-limits.
    requests: {cpu: 200m, memory: 512Mi}
  service: {} # fields merged into the spec of the Service through which the API reads add-on objects

api:
  replicas: 1
  resources:
    # The API renders pull requests, so its memory request defaults to 384Mi. Without add-ons, or if you set a
    # memory limit, the default is 128Mi.
    requests: {cpu: 100m}
  service: {} # fields merged into the Service spec
  targets: [] # per-target limits and ban rules; see docs/proxies/site-limits.md
  catalog: "" # contents of a file of extra catalog entries (--set-file)
  tls:
    # A Secret with tls.crt, tls.key and ca.crt, valid for <api Service>.<namespace>.svc.
    secret: ""
  oidc: # single sign-on for the console; see docs/operations/sign-in.md
    issuer: "" # exactly as in the provider's tokens; HTTPS is required, except on loopback
    clientID: ""
    secret: "" # a Secret with session-key, and client-secret, which is empty for a public client
    groups: {} # maps a group to operator, read or crawler, or to {scopes, namespaces}
    redirectURL: "" # default: the console's URL followed by /login/callback
    groupsClaim: ""
    nameClaim: "" # default: email, unless the provider marks it unverified; then preferred_username; then sub
    scopes: [] # default: profile, email and groups; if the provider refuses groups, the sign-in continues without it
    sessionTTL: ""
    caSecret: "" # a Secret whose ca.crt verifies the provider

gateway:
  enabled: true
  replicas: 1
  resources:
    requests: {cpu: 50m, memory: 64Mi}
  service: {} # fields merged into the Service spec
  # Where `fairlead connect` finds the gateway, such as https://proxy.example.com:8091. Default: its Service.
  url: ""
  intercept:
    # A kubernetes.io/tls Secret with the CA that signs certificates for clients with the
    # option intercept. Those clients must trust its tls.crt. If empty, the starter generates one,
    # unless auth.existingSecret is set.
    caSecret: ""
    # A Secret whose ca.crt verifies intercepted targets, besides the public roots.
    targetCASecret: ""
  tls:
    # A kubernetes.io/tls Secret. Clients must then connect to the gateway with TLS. It must be valid
    # for the host of url, or else for <gateway Service>.<namespace>.svc.
    secret: ""
  clients:
    # A Secret whose clients.yaml maps source CIDRs to a token and options, for clients that
    # cannot send a login. A tokenFile in it names another key of the Secret.
    secret: ""

notifications:
  # Secrets in the release namespace, each with the URL of a webhook or Slack channel; see
  # docs/operations/notifications.md.
  secrets: []

# The URL at which people open the console, for links. Default: that of the ingress.
consoleURL: ""

# The name of this cluster, for the console's header and notifications. A GitSync warns if it reads another entry of its
# clusters file than the one with this name.
clusterName: ""

# Exposes the API, the console and the git webhooks.
ingress:
  enabled: false
  className: ""
  host: ""
  tlsSecret: ""
  annotations: {}

# Restricts incoming traffic to the release's own pods and the NetworkPolicy peers below.
networkPolicy:
  enabled: false
  clients: [] # may reach the API and the gateway; include the ingress controller, and the Kubernetes API server for readers
  monitoring: [] # may reach the API and the metrics ports

# Applies to components with more than one replica.
podDisruptionBudget:
  enabled: false

monitoring:
  serviceMonitor: false
  prometheusRule: false
  dashboard: false # a ConfigMap for Grafana's dashboard sidecar
  labels: {} # labels by which Prometheus selects ServiceMonitors and rules
