{{ include "lib.configmap" (dict "name" .Chart.Name "root" .) }}
  color: {{ .Values.color }}
  size: "{{ .Values.size }}"
  region: {{ .Values.global.region }}
  root: "{{ .Chart.IsRoot }}"
