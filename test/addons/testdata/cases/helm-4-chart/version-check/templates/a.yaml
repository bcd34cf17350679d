{{ if semverCompare "<4.0.0-0" .Capabilities.HelmVersion.Version }}{{ fail "needs Helm 4" }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data: {v: {{ .Capabilities.HelmVersion.Version | quote }} }
