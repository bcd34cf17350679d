apiVersion: v1
kind: ConfigMap
metadata:
  name: example
data:
  a: {{ required "a name is needed" .Values.name }}
