apiVersion: v2
name: random-shape
version: 1.0.0
appVersion: "2.0"
