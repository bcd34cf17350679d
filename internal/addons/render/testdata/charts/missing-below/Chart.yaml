apiVersion: v2
name: missing-below
version: 1.0.0
appVersion: "2.0"
dependencies:
- {name: child, version: 1.0.0}
