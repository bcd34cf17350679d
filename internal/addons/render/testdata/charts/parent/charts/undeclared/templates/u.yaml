apiVersion: v1
kind: ConfigMap
metadata:
  name: undeclared
data:
  region: "{{ .Values.global.region }}"
