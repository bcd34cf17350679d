{{- /*
The starter generates these Secrets, but the manifests of 0.12.0 and earlier have them. One that such a manifest has
created stays in this one, as it is, if either of these applies:
  - It lacks the resource policy, without which Helm deletes an object that leaves the manifest.
  - This Helm cannot roll back to an object that exists, but that the current manifest lacks.
If a rollback then restores a retired value, the starter replaces it with the current one.
*/}}
{{- $canRollBack := semverCompare "^3.22.0-0 || >=4.2.0-0" .Capabilities.HelmVersion.Version }}
{{- $components := without (include "fairlead.generated" . | splitList ",") "temporal-credential" "" }}
{{- if has "tokens" $components }}{{ $components = append $components "read-token" }}{{ end }}
{{- range $component := $components }}
{{- $live := lookup "v1" "Secret" $.Release.Namespace (print (include "fairlead.name" $) "-" $component) }}
{{- $annotations := dig "metadata" "annotations" dict $live }}
{{- $isOurs := eq (dig "metadata" "labels" "app.kubernetes.io/component" "" $live) $component }}
{{- $fromManifest := not (or (hasKey $annotations "helm.sh/hook") (hasKey $annotations "fairlead.rendimiento.ai/created-by")) }}
{{- $canLeave := and $canRollBack (eq (get $annotations "helm.sh/resource-policy") "keep") }}
{{- if and $.Release.IsUpgrade $isOurs $fromManifest (not $canLeave) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "fairlead.metadata" (list $ $component) | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
type: {{ $live.type }}
data: {{ toJson $live.data }}
{{- end }}
{{- end }}
{{- /* The API's new pod would replace the running one, and then wait for a Secret that only a starter creates. */}}
{{- if and .Release.IsUpgrade (eq (int .Values.starter.replicas) 0) (include "fairlead.connected" .) }}
{{- range include "fairlead.generated" . | splitList "," | compact }}
{{- $name := print (include "fairlead.name" $) "-" . }}
{{- if not (lookup "v1" "Secret" $.Release.Namespace $name) }}
{{- fail (printf "starter.replicas must be at least 1 until the starter has created the Secret %s" $name) }}
{{- end }}
{{- end }}
{{- end }}
