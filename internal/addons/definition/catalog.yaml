# The built-in catalog. `fairlead api --catalog FILE` adds entries in the same format.
entries:
  - id: longhorn
    title: Longhorn
    category: storage
    description: Replicated block storage on the disks of your nodes, with snapshots and backups.
    homepage: https://longhorn.io
    helm: {repo: "https://charts.longhorn.io/", chart: longhorn, version: v1.10.2}
    namespace: longhorn-system
    manualSync: true
    notes: Longhorn's pre-delete hook blocks an uninstall until its deleting-confirmation-flag setting is true.
    fields:
      - {key: persistence.defaultClassReplicaCount, label: Replicas per volume, type: number, default: 3}
      - {key: defaultSettings.defaultDataPath, label: Data path, type: string, default: /var/lib/longhorn/, description: Directory on each node that stores replicas.}
      - {key: preUpgradeChecker.jobEnabled, label: Run the pre-upgrade check, type: boolean, default: false}
  - id: hajimari
    title: Hajimari
    category: web
    description: A start page that lists the applications behind your Ingresses.
    homepage: https://hajimari.io
    helm: {repo: "https://hajimari.io", chart: hajimari, version: 2.0.2}
    namespace: hajimari
    fields:
      - {key: hajimari.title, label: Page title, type: string, default: Home Lab}
      - {key: hajimari.defaultEnable, label: List every Ingress by default, type: boolean, default: true}
  - id: uptime-kuma
    title: Uptime Kuma
    category: monitoring
    description: Uptime checks with alerts and status pages.
    homepage: https://github.com/louislam/uptime-kuma
    helm: {repo: "https://dirsigler.github.io/uptime-kuma-helm", chart: uptime-kuma, version: 4.2.0}
    namespace: uptime-kuma
    fields:
      - {key: volume.size, label: Volume size, type: string, default: 2Gi}
      - {key: volume.storageClassName, label: Storage class, type: string, default: longhorn}
  - id: cloudnative-pg
    title: CloudNativePG
    category: database
    description: An operator for PostgreSQL clusters with failover and backups.
    homepage: https://cloudnative-pg.io
    helm: {repo: "https://cloudnative-pg.github.io/charts", chart: cloudnative-pg, version: 0.29.1}
    namespace: cnpg-system
  - id: custom-helm
    kind: custom-helm
    title: Any Helm chart
    category: custom
    description: A chart from a Helm repository or an OCI registry.
  - id: custom-git
    kind: custom-git
    title: A folder in git
    category: custom
    description: Plain manifests, a kustomization or a chart, from this repository or another.
