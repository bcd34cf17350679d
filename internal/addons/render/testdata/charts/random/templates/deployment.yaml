apiVersion: apps/v1
kind: Deployment
metadata: {name: random}
spec:
  template:
    spec:
      containers:
      - name: web
        image: web:1
        env:
        {{- if .Capabilities.APIVersions.Has "example.com/v1" }}
        - {name: EXTRA, value: "yes"}
        {{- end }}
        - {name: TOKEN, value: {{ randAlphaNum 12 | quote }}}
        args: [{{ randAlphaNum 5 | quote }}, fixed]
      - name: side
        image: side:1
