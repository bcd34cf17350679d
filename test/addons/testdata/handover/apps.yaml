# The import is given the names of the apps called of-*. Words in capitals are replaced by the test.
{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: charts}, spec: {url: "https://charts.example"}}
---
{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: git}, spec: {interval: 1h, url: "https://git.example/a"}}
---
# An ApplicationSet that is imported in part.
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: part}
spec:
  generators: [{list: {elements: [{name: of-part}, {name: sibling}]}}]
  strategy: {type: RollingSync, rollingSync: {steps: [{maxUpdate: 1}]}}
  ignoreApplicationDifferences: [{jqPathExpressions: ['.spec.info[] | select(.name == "it''s  mine")']}]
  template:
    metadata: {name: "{{name}}", finalizers: [resources-finalizer.argocd.argoproj.io]}
    spec: {ARGO_SPEC}
status: {resources: [{group: argoproj.io, kind: Application, namespace: NAMESPACE, name: of-part}]}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: of-part
  ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, name: part, uid: part}]
  finalizers: [resources-finalizer.argocd.argoproj.io, pre-delete-finalizer.argocd.argoproj.io]
spec: {ARGO_SPEC, syncPolicy: {automated: {selfHeal: true}}}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: sibling, ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, name: part, uid: part}]}
spec: {ARGO_SPEC, syncPolicy: {automated: {}}}
---
# One that is imported whole.
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: whole, finalizers: [resources-finalizer.argocd.argoproj.io]}
spec:
  generators: [{list: {elements: [{}]}}]
  strategy: {type: RollingSync, deletionOrder: Reverse}
  template: {metadata: {name: of-whole}, spec: {ARGO_SPEC}}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: of-whole
  ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, name: whole, uid: whole}]
  finalizers: [resources-finalizer.argocd.argoproj.io]
spec: {ARGO_SPEC}
---
# A Kustomization with the app's Namespace and claim, and the Namespace of another app.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: folder}
spec: {interval: 1h, prune: true, sourceRef: {kind: GitRepository, name: git}}
status:
  inventory:
    entries:
    - {id: _NAMESPACE__Namespace, v: v1}
    - {id: _default__Namespace, v: v1}
    - {id: NAMESPACE_data__PersistentVolumeClaim, v: v1}
    - {id: NAMESPACE_system__web_rbac.authorization.k8s.io_Role, v: v1}
    - {id: NAMESPACE_of-folder_helm.toolkit.fluxcd.io_HelmRelease, v: v2}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: "system:web"}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: of-folder, labels: {kustomize.toolkit.fluxcd.io/name: folder, kustomize.toolkit.fluxcd.io/namespace: NAMESPACE}}
spec: {FLUX_SPEC}
---
# The Flux Operator: an instance, its Kustomization, a ResourceSet and a HelmRelease, each deploying the next.
apiVersion: fluxcd.controlplane.io/v1
kind: FluxInstance
metadata: {name: flux, annotations: {fluxcd.controlplane.io/reconcile: enabled}}
spec:
  distribution: {version: 2.x, registry: registry.example}
  sync: {kind: GitRepository, url: "https://git.example/a", ref: refs/heads/main, path: .}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: sync, labels: {fluxcd.controlplane.io/name: flux, fluxcd.controlplane.io/namespace: NAMESPACE}}
spec: {interval: 1h, prune: true, sourceRef: {kind: GitRepository, name: git}}
status: {inventory: {entries: [{id: NAMESPACE_tenants_fluxcd.controlplane.io_ResourceSet, v: v1}]}}
---
apiVersion: fluxcd.controlplane.io/v1
kind: ResourceSet
metadata: {name: tenants}
spec: {resourcesTemplate: "# the HelmRelease below"}
status: {inventory: {entries: [{id: NAMESPACE_of-operator_helm.toolkit.fluxcd.io_HelmRelease, v: v2}]}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: of-operator
  labels: {resourceset.fluxcd.controlplane.io/name: tenants, resourceset.fluxcd.controlplane.io/namespace: NAMESPACE}
spec: {FLUX_SPEC}
---
# The test gives this one Terraform's field manager.
{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: of-terraform}, spec: {ARGO_SPEC}}
