apiVersion: v1
kind: ConfigMap
metadata:
  name: example
data:
  port: "{{ .Values.port }}"
