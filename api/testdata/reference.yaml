# Objects as they were written for the engine before this one.
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata:
  name: longhorn
  labels: {rendimiento.ai/gitops: "true"}
  annotations: {rendimiento.ai/source: "addons/longhorn.yaml@0123456789abcdef0123456789abcdef01234567"}
  finalizers: [rendimiento.ai/addon]
spec:
  title: Longhorn
  category: storage
  namespace: longhorn-system
  createNamespace: true
  source:
    helm:
      repo: https://charts.longhorn.io/
      chart: longhorn
      version: v1.10.2
  releaseName: longhorn
  values: |
    preUpgradeChecker:
      jobEnabled: false
  adopt: true
  manualSync: true
  prune: false
  syncRequest: 3
status:
  observedGeneration: 4
  phase: OutOfSync
  message: 2 changes wait for a sync
  revision: longhorn-1.10.2
  objects:
    - {group: apps, version: v1, kind: DaemonSet, namespace: longhorn-system, name: longhorn-manager}
    - {group: "", version: v1, kind: Namespace, name: longhorn-system}
  preview:
    create: 1
    update: 1
    unchanged: 39
    prune: 0
    items:
      - {group: apps, version: v1, kind: DaemonSet, namespace: longhorn-system, name: longhorn-manager, action: update, diff: "-a\n+b\n"}
      - {version: v1, kind: ConfigMap, namespace: longhorn-system, name: new, action: create}
  hooks:
    - {name: longhorn-uninstall, kind: Job, events: [pre-delete]}
  hookRuns:
    - {event: post-upgrade, name: longhorn-post-upgrade, kind: Job, status: failed, message: the Job failed, finished: "2026-01-02T03:04:05Z"}
  appliedHash: 0123456789abcdef
  lastSynced: "2026-01-02T03:04:05Z"
  appliedSyncRequest: 2
  adopted: true
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: longhorn-backups}
spec:
  namespace: longhorn-system
  source: {git: {repo: p0dxD/gitops, path: longhorn-backups, revision: 0123456789abcdef0123456789abcdef01234567}}
  adopt: true
  prune: true
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: umami, annotations: {rendimiento.ai/paused: "true", rendimiento.ai/uninstall: "true"}}
spec:
  namespace: umami
  source: {git: {repo: p0dxD/gitops, path: apps/a..b/umami, revision: ""}}
  values: ""
  releaseName: ""
  adopt: true
  allowAdoptChanges: true
  prune: true
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: hajimari}
spec:
  title: Hajimari
  description: The start page
  category: web
  namespace: hajimari
  createNamespace: true
  source: {helm: {repo: "https://hajimari.io", chart: hajimari, version: 2.0.2}}
  suspend: true
  skipHooks: true
  hookTimeout: 900
---
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata: {name: uptime-kuma}
spec:
  namespace: uptime-kuma
  source: {helm: {repo: "http://charts.example.com/stable", chart: uptime-kuma, version: 4.2.0}}
  values: "volume: {size: 2Gi}"
  hookTimeout: 0
