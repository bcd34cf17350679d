apiVersion: v2
name: three
version: 1.0.0
