apiVersion: v2
name: looks
version: 1.0.0
appVersion: "2.0"
