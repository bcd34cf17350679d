{{- if false }}
apiVersion: v1
{{- end }}
