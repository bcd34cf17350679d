apiVersion: v1
kind: Secret
metadata:
  name: login
  labels: {crawl.example.com/cloud-init: "true"}
stringData: {username: crawler, password: example}
---
apiVersion: crawl.example.com/v1alpha1
kind: ProxyPool
metadata: {name: managed}
spec:
  replicas: 2
  template:
    spec:
      provider: process
      authSecretRef: {name: login}
      attributes: {region: local}
---
# Fairlead generates this VM's user data, which holds a salted hash of the password.
apiVersion: crawl.example.com/v1alpha1
kind: Proxy
metadata: {name: gcp-default}
spec:
  provider: gcp
  authSecretRef: {name: login}
  gcp:
    zones: [europe-west1-b]
    machineType: e2-micro
    image: projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64
