{{/* Empty if the chart is rendered without a cluster, as by `helm template` and Argo CD. In a cluster, even an empty list has fields. */}}
{{- define "fairlead.connected" -}}
{{ if lookup "v1" "ConfigMap" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* Who provides the CA for interception: "user", "chart", or empty. */}}
{{- define "fairlead.gatewayCASource" -}}
{{- if or (dig "intercept" "caSecret" "" .Values.gateway) (contains "--gateway-ca-" (toJson .Values.gateway.extraArgs)) }}user
{{- else if not .Values.auth.existingSecret }}chart
{{- end }}
{{- end }}

{{/* The components whose Secrets the starter generates, separated by commas. See cmd/app/chartsecrets. */}}
{{- define "fairlead.generated" -}}
{{- $all := list }}
{{- if not .Values.auth.existingSecret }}{{ $all = append $all "tokens" }}{{ end }}
{{- if and .Values.gateway.enabled (eq (include "fairlead.gatewayCASource" .) "chart") }}{{ $all = append $all "generated-ca" }}{{ end }}
{{- if not .Values.temporal.address }}{{ $all = append $all "temporal-credential" }}{{ end }}
{{- join "," $all }}
{{- end }}

{{/* The image of Temporal's sidecar. The value is absent after `helm upgrade --reuse-values` from an older chart. */}}
{{- define "fairlead.temporalProxyImage" -}}
{{ .Values.temporal.evaluation.proxyImage | default "haproxy:3.2-alpine" | quote }}
{{- end }}
