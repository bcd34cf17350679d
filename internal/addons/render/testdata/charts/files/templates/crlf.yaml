apiVersion: v1
kind: ConfigMap
metadata:
  name: crlf
---
apiVersion: v1
kind: Secret
metadata:
  name: crlf
