apiVersion: v1
name: v1
version: 1.2.3
