apiVersion: v2
name: compares
version: 1.0.0
appVersion: "2.0"
