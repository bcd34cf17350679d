replicaCount: 3
nameOverride: other
autoscaling: {enabled: true, targetMemoryUtilizationPercentage: 80}
ingress:
  enabled: true
  className: nginx
  annotations: {a: "1"}
  tls: [{secretName: tls, hosts: [a.example.com]}]
httpRoute: {enabled: true}
podAnnotations: {b: "2"}
resources: {limits: {memory: 1000000}}
volumes: [{name: v, emptyDir: {}}]
nodeSelector: {disk: ssd}
serviceAccount: {annotations: {c: d}}
