apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data: {v: "{{ .Values.v }}"}
{{- if ne .Values.v "a" }}
{{- range list "first" "second" }}
---
apiVersion: interrupted.example.com/v1
kind: Store
metadata:
  name: {{ . }}
  labels: {store: {{ $.Release.Name }}-{{ . }}}
spec: {v: "{{ $.Values.v }}"}
{{- end }}
{{- end }}
{{- if .Values.web }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: example.test/web}]}
{{- end }}
{{- range $name, $event := dict "backup" "pre-upgrade" "migrate" "pre-upgrade" "notify" "post-upgrade" "restore" "pre-rollback" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  annotations: {helm.sh/hook: {{ $event }}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: c, image: example.test/job}]
{{- end }}
