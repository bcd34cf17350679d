{apiVersion: v1, kind: Namespace, metadata: {name: mail}}
---
apiVersion: certs.example/v1
kind: Certificate
metadata: {name: mail, namespace: mail}
spec: {secretName: mail}
