apiVersion: v2
name: env
version: 1.0.0
appVersion: "2.0"
