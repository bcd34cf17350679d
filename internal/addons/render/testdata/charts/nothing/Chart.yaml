apiVersion: v2
name: nothing
version: 1.0.0
appVersion: "2.0"
