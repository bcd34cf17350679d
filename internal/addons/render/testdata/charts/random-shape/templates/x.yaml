apiVersion: v1
kind: ConfigMap
metadata:
  name: example
data:
  {{ uuidv4 }}: a
