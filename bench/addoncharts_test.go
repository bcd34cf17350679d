package bench

import (
	"fmt"
	"strings"
)

// chartVersion is the version of every generated chart.
const chartVersion = "1.0.0"

// smallChart renders the four objects of a typical small application.
var smallChart = map[string]string{
	"values.yaml": "replicas: 1\nimage: \"registry.example.com/web:1.0\"\nsettings: {color: blue, size: \"10\"}\n",
	"templates/config.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: "{{ .Release.Name }}", labels: {app: "{{ .Release.Name }}"}}
data:
  {{- toYaml .Values.settings | nindent 2 }}
`,
	"templates/account.yaml": `apiVersion: v1
kind: ServiceAccount
metadata: {name: "{{ .Release.Name }}", labels: {app: "{{ .Release.Name }}"}}
`,
	"templates/service.yaml": `apiVersion: v1
kind: Service
metadata: {name: "{{ .Release.Name }}", labels: {app: "{{ .Release.Name }}"}}
spec:
  clusterIP: None # the API server has 254 of them
  selector: {app: "{{ .Release.Name }}"}
  ports: [{name: http, port: 80, targetPort: http}]
`,
	"templates/deployment.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: "{{ .Release.Name }}", labels: {app: "{{ .Release.Name }}"}}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: "{{ .Release.Name }}"}}
  template:
    metadata: {labels: {app: "{{ .Release.Name }}"}}
    spec:
      serviceAccountName: "{{ .Release.Name }}"
      containers:
      - name: web
        image: {{ .Values.image }}
        ports: [{name: http, containerPort: 8080}]
        envFrom: [{configMapRef: {name: "{{ .Release.Name }}"}}]
`,
}

// largeChart returns a chart in which each template renders the given number of 1 KB ConfigMaps.
func largeChart(templates, objects int) map[string]string {
	files := map[string]string{"values.yaml": fmt.Sprintf("text: %q\n", strings.Repeat("0123456789abcdef", 60))}
	for i := range templates {
		files[fmt.Sprintf("templates/part-%02d.yaml", i)] = fmt.Sprintf(`{{- range $i := until %d }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: "{{ $.Release.Name }}-%02d-{{ $i }}"}
data: {text: "{{ $.Values.text }}"}
{{- end }}
`, objects, i)
	}
	return files
}
