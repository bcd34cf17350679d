apiVersion: v1
kind: ConfigMap
metadata:
  name: example
data:
  a: b
