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
{{ include "fairlead.qualifiedImage" (.Values.temporal.evaluation.proxyImage | default "haproxy:3.2-alpine") }}
{{- end }}

{{/*
Adds the registry to a default image, because CRI-O refuses a short name on a node with several search registries.
The values stay short, because the name of Temporal's database is derived from one. Any other name is used as written.
*/}}
{{- define "fairlead.qualifiedImage" -}}
{{- $registries := dict "temporalio/temporal:1.7.0" "docker.io/" "haproxy:3.2-alpine" "docker.io/library/" -}}
{{ print (get $registries .) . | quote }}
{{- end }}
