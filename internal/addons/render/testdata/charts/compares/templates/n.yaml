apiVersion: v1
kind: ConfigMap
metadata:
  name: numbers
data:
  plain: "{{ gt .Values.count 5.0 }}"
