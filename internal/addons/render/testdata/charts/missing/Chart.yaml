apiVersion: v2
name: missing
version: 1.0.0
appVersion: "2.0"
dependencies:
- {name: absent, version: 1.0.0, repository: "https://charts.example.com", condition: absent.enabled}
