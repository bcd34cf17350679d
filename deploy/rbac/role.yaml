---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fairlead
rules:
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
  - list
  - patch
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - update
  - watch
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
  - get
  - update
- apiGroups:
  - crawl.example.com
  resources:
  - providerhealth
  verbs:
  - create
  - delete
  - get
  - list
  - patch
- apiGroups:
  - crawl.example.com
  resources:
  - providerhealth/status
  - proxies/finalizers
  - proxypools/finalizers
  - proxypools/scale
  - proxypools/status
  verbs:
  - update
- apiGroups:
  - crawl.example.com
  resources:
  - proxies
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - update
  - watch
- apiGroups:
  - crawl.example.com
  resources:
  - proxies/status
  verbs:
  - get
  - patch
  - update
- apiGroups:
  - crawl.example.com
  resources:
  - proxypools
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fairlead
  namespace: fairlead-system
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - create
  - get
  - list
  - update
- apiGroups:
  - ""
  resourceNames:
  - fairlead-freeze
  resources:
  - configmaps
  verbs:
  - delete
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
  - delete
  - get
  - list
  - patch
