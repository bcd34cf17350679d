{{- $stored := (lookup "v1" "Secret" .Release.Namespace "shop").data | default dict }}
{{- $password := get $stored "password" | b64dec | default (randAlphaNum 16) }}
apiVersion: v1
kind: Secret
metadata: {name: shop}
data:
  user: {{ b64enc "shop" }}
  password: {{ b64enc $password }}
---
apiVersion: v1
kind: Secret
metadata: {name: shop-url}
stringData:
  url: postgres://shop:{{ $password }}@db/{{ .Chart.Version }}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {{ merge (dict "app" "shop") .Values.podLabels | toJson }}
      annotations: {checksum/password: {{ sha256sum $password | quote }}}
    spec:
      containers:
      - name: shop
        image: example.test/shop:{{ .Chart.Version }}
        envFrom: [{secretRef: {name: shop-url}}]
{{- range .Values.extraObjects }}
---
{{ toYaml . }}
{{- end }}
