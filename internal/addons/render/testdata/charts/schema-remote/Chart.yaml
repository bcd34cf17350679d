apiVersion: v2
name: schema-remote
version: 1.0.0
appVersion: "2.0"
