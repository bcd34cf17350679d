apiVersion: v2
name: fails
version: 1.0.0
appVersion: "2.0"
