apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: one.example.com}
spec: {group: example.com}
