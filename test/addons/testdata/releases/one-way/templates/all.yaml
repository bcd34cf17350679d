apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: one-way, accessModes: [ReadWriteOnce], resources: {requests: {storage: {{ .Values.size }} }}}
---
apiVersion: v1
kind: Secret
metadata: {name: sealed}
immutable: {{ ne .Values.size "1Gi" }}
stringData: {size: {{ .Values.size }} }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data: {v: "{{ .Values.v }}", password: "{{ .Values.password }}"}
{{- if eq .Values.v "unhealthy" }}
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
{{- with .Values.failingHook }}
---
apiVersion: batch/v1
kind: Job
metadata: {name: {{ . }}, annotations: {helm.sh/hook: {{ . }}}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "example.test/j:fail"}]}}}
{{- end }}
{{- with .Values.lookUp }}
{{- $_ := lookup "v1" "ConfigMap" $.Release.Namespace . }}
{{- end }}
{{- range .Values.extraObjects }}
---
{{ toYaml . }}
{{- end }}
