apiVersion: v2
name: capable
version: 1.0.0
appVersion: "2.0"
