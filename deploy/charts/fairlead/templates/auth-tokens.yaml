{{- /* Unlike the generated tokens, auth.tokens belong to a revision. The API combines the two. */}}
{{- if not .Values.auth.existingSecret }}
{{- /* The starter would replace the tokens file of a user's Secret, and permanently retire the tokens that it replaces. */}}
{{- with lookup "v1" "Secret" .Release.Namespace (include "fairlead.tokenSecret" .) }}
{{- if ne (dig "metadata" "labels" "app.kubernetes.io/component" "" .) "tokens" }}
{{- fail (printf "Secret %s exists, but Fairlead did not generate it; set auth.existingSecret to use it, or delete it" .metadata.name) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata: {{- include "fairlead.metadata" (list . "auth-tokens") | nindent 2 }}
data:
  tokens.yaml: {{ dict "tokens" .Values.auth.tokens | toYaml | b64enc }}
{{- else if .Values.auth.tokens }}
{{- fail "auth.tokens and auth.existingSecret are mutually exclusive" }}
{{- end }}
