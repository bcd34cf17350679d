apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data: {v: "{{ .Values.v }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: "{{ .Release.Name }}-key"}
stringData: {v: example}
{{- if .Values.crd }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: things.{{ .Release.Name }}.example.test
  annotations: {v: "{{ .Values.v }}"}
spec:
  group: {{ .Release.Name }}.example.test
  names: {kind: Thing, plural: things}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
{{- end }}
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
{{- range list "post-upgrade" "pre-rollback" "post-rollback" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ . }}
  annotations: {helm.sh/hook: {{ . }}}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.test/j:{{ $.Values.v }}"}]
{{- end }}
