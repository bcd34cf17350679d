apiVersion: v1
kind: ConfigMap
metadata:
  name: numbers
data:
  plain: "{{ .Values.count }}"
  yaml: {{ toYaml .Values | quote }}
  int: "{{ .Values.count | int64 }}"
