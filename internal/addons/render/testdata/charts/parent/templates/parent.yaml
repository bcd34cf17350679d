{{ include "lib.configmap" (dict "name" "parent" "root" .) }}
  shared: "{{ .Values.sharedKey }}"
  imported: {{ .Values.imported | toJson | quote }}
  child: {{ .Values.child | toJson | quote }}
  subcharts: {{ keys .Subcharts | sortAlpha | toJson | quote }}
