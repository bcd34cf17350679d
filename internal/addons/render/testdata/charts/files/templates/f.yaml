apiVersion: v1
kind: ConfigMap
metadata: {name: files}
data:
  {{- (.Files.Glob "config/**").AsConfig | nindent 2 }}
  lines: {{ .Files.Lines "config/a.txt" | toJson | quote }}
  one: {{ .Files.Get "config/b.txt" | quote }}
  none: {{ .Files.Get "config/x.secret" | quote }}
  chart: {{ .Files.Get "templates/f.yaml" | quote }}
---
apiVersion: v1
kind: Secret
metadata: {name: files}
data:
  {{- (.Files.Glob "config/a.*").AsSecrets | nindent 2 }}
