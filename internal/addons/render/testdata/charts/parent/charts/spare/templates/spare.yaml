apiVersion: v1
kind: ConfigMap
metadata:
  name: spare
data:
  a: "{{ .Values.enabled }}"
