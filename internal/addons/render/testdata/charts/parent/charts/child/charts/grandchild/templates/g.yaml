apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Chart.Name }}-{{ .Release.Name }}
data:
  note: {{ .Values.note }}
  global: {{ .Values.global | toJson | quote }}
