# The greeting in the ConfigMap.
greeting: Hello
# Port of the Service, which has no pods.
port: 8080
# A Job that runs before each install and upgrade. It requires a node:
# fairlead dev --node.
hook:
  enabled: false
  image: localhost/squid:dev
