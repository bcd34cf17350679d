apiVersion: v2
name: crasher
version: 1.0.0
