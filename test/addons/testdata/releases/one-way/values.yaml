v: a
size: 1Gi
