{{- /* The configuration files, by name. The API can add site entries only if it has a targets file. */}}
{{- define "fairlead.configFiles" }}
{{- $providers := deepCopy .Values.providers }}
{{- $shared := dict }}
{{- range $list := list "denyDestinations" "allowDestinations" }}
{{- if kindIs "slice" (index $.Values $list) }}{{ $_ := set $shared $list (index $.Values $list) }}{{ end }}
{{- end }}
{{- range $providers }}
{{- $settings := get . .type | default dict }}
{{- range $list, $entries := $shared }}
{{- if not (hasKey $settings $list) }}{{ $_ := set $settings $list $entries }}{{ end }}
{{- end }}
{{- /* A worker of release 0.12.0 reloads this file during an upgrade, and denies only what the file lists. An empty
list stays empty, so that the worker can warn of it. See squid.Access.Warnings. */}}
{{- $own := get $settings "denyDestinations" }}
{{- if and (not (hasKey $settings "allowDestinations")) (or $own (not (kindIs "slice" $own))) }}
{{- $private := list "10.0.0.0/8" "100.64.0.0/10" "172.16.0.0/12" "192.168.0.0/16" "fc00::/7" "34.118.224.0/20" }}
{{- $_ := set $settings "denyDestinations" (concat ($own | default list) $private) }}
{{- end }}
{{- $_ := set . .type $settings }}
{{- end }}
providers.yaml: | {{- dict "providers" $providers | toYaml | nindent 2 }}
targets.yaml: | {{- dict "targets" (.Values.api.targets | default list) | toYaml | nindent 2 }}
{{- with .Values.api.catalog }}
catalog.yaml: {{ quote . }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "fairlead.metadata" (list . "config") | nindent 2 }}
data: {{- include "fairlead.configFiles" . | trim | nindent 2 }}
{{- if not (or .Values.leases.postgres.secret .Values.leases.volume.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "fairlead.metadata" (list . "leases") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.leases.volume.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ quote .Values.leases.volume.size }}}
{{- end }}
