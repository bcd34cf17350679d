apiVersion: v2
name: recursive
version: 1.0.0
appVersion: "2.0"
