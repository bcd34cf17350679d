apiVersion: v2
name: bad-yaml
version: 1.0.0
appVersion: "2.0"
