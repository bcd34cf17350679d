# A Compute Engine VM with Squid. To try it without a project, run
# `fairlead dev --gcp-emulator`. For a real project, see docs/proxies/gcp.md.
apiVersion: v1
kind: Secret
metadata:
  name: gcp-demo-login
  labels:
    crawl.example.com/cloud-init: "true"
stringData:
  username: crawler
  # The VM has a public address, so choose your own password. Changing it replaces the VM.
  password: change-this-password
---
apiVersion: crawl.example.com/v1alpha1
kind: Proxy
metadata:
  name: gcp-demo
spec:
  provider: gcp
  attributes:
    kind: gcp
  authSecretRef:
    name: gcp-demo-login
  gcp:
    zones: [europe-west1-b, europe-west1-c]
    machineType: e2-micro
    image: projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64
    tags: [fairlead-proxy]
  healthCheck:
    interval: 5s
    timeout: 2s
