# What the ConfigMap says.
greeting: Hello
# Port of the Service, which has no pods.
port: 8080
# A Job that runs before an install and before an upgrade. It needs a node:
# fairlead dev --node.
hook:
  enabled: false
  image: localhost/squid:dev
