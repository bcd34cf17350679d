apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: four.example.com}
spec: {group: example.com}
