apiVersion: v2
name: child
version: 1.0.0
appVersion: "2.0"
dependencies:
- {name: absent, version: 1.0.0, condition: absent.enabled}
