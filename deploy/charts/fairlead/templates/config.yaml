{{- /* The configuration files, by name. The API can add site entries only if it has a targets file. */}}
{{- define "fairlead.configFiles" }}
{{- $providers := deepCopy .Values.providers }}
{{- range $providers }}
{{- $settings := get . .type | default dict }}
{{- if not (hasKey $settings "denyDestinations") }}
{{- $_ := set . .type (set $settings "denyDestinations" $.Values.denyDestinations) }}
{{- end }}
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
