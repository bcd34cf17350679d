{{- /* Unlike the generated tokens, auth.tokens belong to a revision. The API combines the two. */}}
{{- if not .Values.auth.existingSecret }}
apiVersion: v1
kind: Secret
metadata: {{- include "fairlead.metadata" (list . "auth-tokens") | nindent 2 }}
data:
  tokens.yaml: {{ dict "tokens" .Values.auth.tokens | toYaml | b64enc }}
{{- else if .Values.auth.tokens }}
{{- fail "auth.tokens and auth.existingSecret are mutually exclusive" }}
{{- end }}
