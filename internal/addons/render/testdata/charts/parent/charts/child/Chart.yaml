apiVersion: v2
name: child
version: 1.0.0
appVersion: "2.0"
dependencies:
- name: grandchild
  version: 0.x.x
  condition: grandchild.enabled
