apiVersion: certs.example/v1
kind: Certificate
metadata: {name: site, namespace: edge}
spec: {secretName: site}
