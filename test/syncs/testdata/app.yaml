{{- define "labels" }}{watched: "true", version: "{{ .Values.version }}"}{{ end }}
{{- if .Values.typo }}{{ fail (printf "the values of %s have a typo" .Release.Name) }}{{ end }}
{{- $password := randAlphaNum 16 | b64enc }}
apiVersion: v1
kind: Secret
metadata:
  name: login
  labels: {watched: "true"}
{{- if .Values.secretHook }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
{{- else }}
{{- with lookup "v1" "Secret" .Release.Namespace "login" }}{{ $password = .data.password }}{{ end }}
{{- end }}
data:
  password: "{{ $password }}"
---
# Pods refer to this ConfigMap, so its prune must wait for them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: config-{{ .Values.version }}
  labels: {{ include "labels" . }}
---
# Nothing refers to this one. The next version drops it, and the version after that has it again.
apiVersion: v1
kind: ConfigMap
metadata:
  name: option-{{ mod .Values.version 2 }}
  labels: {{ include "labels" . }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels: {{ include "labels" . }}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web, watched: "true", version: "{{ .Values.version }}"}
    spec:
      containers:
        - name: main
          image: app:{{ .Values.version }}
          envFrom:
            - configMapRef: {name: "config-{{ .Values.version }}"}
            - secretRef: {name: login}
{{- if .Values.database }}
---
apiVersion: example.com/v1
kind: Database
metadata:
  name: orders
  labels: {{ include "labels" . }}
spec: {version: {{ .Values.version }}}
{{- end }}
---
# An Ingress is written last.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: route
  labels: {{ include "labels" . }}
spec:
  defaultBackend:
    service: {name: web, port: {number: 80}}
{{- range .Values.hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ . }}{{ if $.Values.versionedHooks }}-{{ $.Values.version }}{{ end }}
  annotations:
    helm.sh/hook: {{ . }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if $.Values.deleteHooks }},hook-succeeded{{ end }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {hook: {{ . }}, watched: "true", version: "{{ $.Values.version }}"}
    spec:
      restartPolicy: Never
      containers:
        - name: main
          image: app:{{ $.Values.version }}
{{- end }}
