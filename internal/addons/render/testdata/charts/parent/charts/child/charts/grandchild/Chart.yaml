apiVersion: v2
name: grandchild
version: 0.3.0
appVersion: "2.0"
