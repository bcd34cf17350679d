# Permissions of each component, by where they apply:
#   cluster        cluster-wide
#   proxies        in the watched namespaces
#   providers      in a kubernetes provider's own namespace, unless that is watched
#   imports        in the watched namespaces if they are listed, or else in the release namespace
#   release        in the release namespace
#   addonsCluster  cluster-wide, with addons.enabled
#   addonsRelease  in the release namespace, with addons.enabled
#   signIn         in the release namespace, with api.oidc.issuer
# The gateway has no access to Kubernetes.
starter:
  cluster:
    - &clusterID {apiGroups: [""], resources: [namespaces], resourceNames: [kube-system], verbs: [get]}
    - &providers {apiGroups: [crawl.example.com], resources: [providerhealth], verbs: [list]}
  proxies:
    - {apiGroups: [crawl.example.com], resources: [proxies, proxypools], verbs: [get, list, watch]}
    - {apiGroups: [""], resources: [secrets], verbs: [list, watch]}
  release:
    - &election {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
    - &events {apiGroups: [""], resources: [events], verbs: [create, patch]}
    - &activity {apiGroups: [""], resources: [configmaps], verbs: [get, list, create, update]}
  addonsCluster:
    - {apiGroups: [rendimiento.ai], resources: [addons, gitsyncs], verbs: [get, list, watch]}

worker:
  cluster:
    - *events
    - {apiGroups: [""], resources: [namespaces], verbs: [get]}
    - {apiGroups: [crawl.example.com], resources: [providerhealth], verbs: [get, list, create, patch, delete]}
    - {apiGroups: [crawl.example.com], resources: [providerhealth/status], verbs: [update]}
    # Orphan detection needs a complete view of instances and their owners. The watch withdraws evicted proxies.
    - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
    - {apiGroups: [crawl.example.com], resources: [proxies], verbs: [list]}
  proxies:
    - {apiGroups: [crawl.example.com], resources: [proxies], verbs: [get, list, watch, create, update, patch, delete]}
    - {apiGroups: [crawl.example.com], resources: [proxies/status], verbs: [get, update, patch]}
    - {apiGroups: [crawl.example.com], resources: [proxypools], verbs: [get, patch]}
    - {apiGroups: [crawl.example.com], resources: [proxies/finalizers, proxypools/finalizers, proxypools/status], verbs: [update]}
    - {apiGroups: [""], resources: [pods], verbs: [get, create, patch, delete]}
    - {apiGroups: [""], resources: [secrets], verbs: [get, list, watch, create, patch, delete]}
  providers:
    - {apiGroups: [""], resources: [pods, secrets], verbs: [get, create, patch, delete]}
  release:
    - *election
    - *activity
  addonsCluster:
    - {apiGroups: [rendimiento.ai], resources: [addons], verbs: [get, list, watch, create, update, patch, delete]}
    - {apiGroups: [rendimiento.ai], resources: [gitsyncs], verbs: [get, list, watch, patch]}
    - {apiGroups: [rendimiento.ai], resources: [addons/status, gitsyncs/status], verbs: [get, update, patch]}
    - {apiGroups: [rendimiento.ai], resources: [addons/finalizers], verbs: [update]}
    # For serviceAccountRef. This adds no power: the worker may already act as rendimiento-addons, a cluster-admin.
    - {apiGroups: [""], resources: [serviceaccounts], verbs: [impersonate]}
  addonsRelease:
    - {apiGroups: [""], resources: [serviceaccounts], resourceNames: [rendimiento-addons], verbs: [impersonate]}
    - {apiGroups: [""], resources: [secrets], verbs: [get, list, create, patch, delete]}
    - {apiGroups: [""], resources: [configmaps], verbs: [get]}

api:
  cluster:
    - *clusterID
    - *providers
  proxies:
    - {apiGroups: [crawl.example.com], resources: [proxies], verbs: [get, list, watch, patch]}
    - {apiGroups: [crawl.example.com], resources: [proxypools], verbs: [get, list, watch]}
    - {apiGroups: [crawl.example.com], resources: [proxypools/scale], verbs: [update]}
    - {apiGroups: [""], resources: [secrets], verbs: [list, watch]}
    - {apiGroups: [""], resources: [events], verbs: [list]}
  imports:
    - {apiGroups: [crawl.example.com], resources: [proxypools], verbs: [create, patch, delete]}
    - {apiGroups: [""], resources: [secrets], verbs: [get, create, update, delete]}
  release:
    # For the timeline, the API's own alerts and the freeze.
    - *activity
    # For the heartbeats of the other components.
    - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get]}
  addonsCluster:
    - {apiGroups: [rendimiento.ai], resources: [addons], verbs: [get, list, watch, patch, delete]}
    - {apiGroups: [rendimiento.ai], resources: [gitsyncs], verbs: [get, list, watch, patch]}
    - {apiGroups: [""], resources: [events], verbs: [list]}
  addonsRelease:
    - {apiGroups: [""], resources: [secrets], verbs: [get]}
    - {apiGroups: [""], resources: [configmaps], resourceNames: [fairlead-freeze], verbs: [delete]}
  signIn:
    - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
    - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [fairlead-sign-in], verbs: [get, update]}
