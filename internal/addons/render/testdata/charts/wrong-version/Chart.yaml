apiVersion: v2
name: wrong-version
version: 1.0.0
appVersion: "2.0"
dependencies:
- {name: child, version: ">=2.0.0"}
