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
