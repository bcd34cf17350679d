# A libvirt VM. To try it locally, run `make dev KVM=1` or `fairlead dev --kvm`.
# For your own hosts, see docs/proxies/kvm.md.
apiVersion: v1
kind: Secret
metadata:
  name: kvm-demo-cloud-init
  labels:
    crawl.example.com/cloud-init: "true"
stringData:
  userData: |
    #cloud-config
    # On a bridged network, only the guest agent can report the address.
    packages: [squid, qemu-guest-agent]
    runcmd: [systemctl start qemu-guest-agent]
    write_files:
      - path: /etc/squid/squid.conf
        content: |
          http_port 3128
          cache deny all
          via off
          forwarded_for delete
          # Replace with the addresses of your crawlers and Fairlead workers.
          acl clients src 10.0.0.0/8
          acl link_local dst 169.254.0.0/16 fe80::/10
          http_access deny manager
          http_access deny to_localhost
          http_access deny link_local
          http_access allow clients
          http_access deny all
---
apiVersion: crawl.example.com/v1alpha1
kind: Proxy
metadata:
  name: kvm-demo
spec:
  provider: kvm
  attributes:
    kind: kvm
  # Changing the Secret replaces the VM. Without cloudInit, Fairlead installs Squid
  # itself, with the login from authSecretRef.
  cloudInit:
    secretRef:
      name: kvm-demo-cloud-init
  kvm:
    memoryMiB: 512
  healthCheck:
    # The echo target on the local libvirt host. Guests cannot reach the Internet
    # or this machine's loopback addresses.
    url: http://10.231.255.1:8085/
    interval: 5s
    timeout: 4s
