apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: three.example.com}
spec: {group: example.com}
