apiVersion: v2
name: four
version: 1.0.0
