replicas: 1
podLabels: {}
extraObjects: []
