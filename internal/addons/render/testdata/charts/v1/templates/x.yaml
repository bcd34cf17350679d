apiVersion: v1
kind: ConfigMap
metadata:
  name: v1
data:
  chart: {{ .Chart.Name }}
