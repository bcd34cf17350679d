apiVersion: v1
kind: ConfigMap
metadata:
  name: env
data:
  home: {{ env "HOME" }}
