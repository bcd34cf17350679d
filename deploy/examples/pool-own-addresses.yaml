# Five proxies, each of which reaches the Internet from one of this machine's addresses.
# First add the provider "own" to the providers file; see docs/proxies/own-addresses.md.
apiVersion: crawl.example.com/v1alpha1
kind: ProxyPool
metadata:
  name: own
spec:
  replicas: 5
  maxSurge: 0    # an update needs no spare address
  template:
    spec:
      provider: own
      maxLeases: 100
      healthCheck:
        url: https://api64.ipify.org/    # has IPv4 and IPv6, and returns the caller's address
