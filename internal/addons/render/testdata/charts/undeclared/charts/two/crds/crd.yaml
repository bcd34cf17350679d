apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: two.example.com}
spec: {group: example.com}
