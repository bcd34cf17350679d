apiVersion: v2
name: formats
version: 1.0.0
appVersion: "2.0"
