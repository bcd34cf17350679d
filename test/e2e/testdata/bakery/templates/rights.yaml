# Permissions for the first hook, deleted after it succeeds.
{{- define "bakery.rights" }}
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: builder
  annotations:
    {{- template "bakery.rights" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: builder
  annotations:
    {{- template "bakery.rights" }}
rules:
  - {apiGroups: [""], resources: [configmaps], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: builder
  annotations:
    {{- template "bakery.rights" }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: builder}
subjects:
  - {kind: ServiceAccount, name: builder, namespace: {{ .Release.Namespace }}}
