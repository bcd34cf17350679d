apiVersion: v2
name: spare
version: 1.0.0
appVersion: "2.0"
