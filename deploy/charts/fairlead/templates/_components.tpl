{{/*
What differs between the Deployments. Each component has args, ports, env (a map) and
volumes (a map of volume sources, each mounted at /mnt/<name>). It may have pod annotations.
*/}}

{{- define "fairlead.starter" -}}
args:
  {{- include "fairlead.scopeArgs" . | nindent 2 }}
  - --providers=/mnt/config/providers.yaml
  - --system-namespace={{ .Release.Namespace }}
  - --leader-elect
  {{- with dig "notifications" "secrets" list .Values.AsMap }}
  - --notify={{ join "," . }}
  {{- end }}
  {{- with include "fairlead.consoleURL" . }}
  - {{ print "--console-url=" . | quote }}
  {{- end }}
  {{- with .Values.clusterName }}
  - {{ print "--cluster-name=" . | quote }}
  {{- end }}
  {{- with include "fairlead.temporalUI" . }}
  - {{ print "--temporal-ui-url=" . | quote }}
  {{- end }}
  {{- if not .Values.temporal.address }}
  - --temporal-retention=168h
  - --temporal-credential-file=/mnt/temporal-credential/tls.pem
  {{- end }}
  {{- with include "fairlead.generated" . }}
  - --generate={{ . }}
  - --release={{ $.Release.Name }}
  {{- end }}
ports: {metrics: 9102, health: 9103}
env: {{- include "fairlead.temporalEnv" . | nindent 2 }}
  FAIRLEAD_POD_UID: {valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
{{- $volumes := include "fairlead.controllerVolumes" . | fromYaml }}
{{- /* The pod would wait for the Secret that it is to create, so it writes the file itself. */}}
{{- if not .Values.temporal.address }}{{ $_ := set $volumes "temporal-credential" (dict "emptyDir" (dict "medium" "Memory")) }}{{ end }}
volumes: {{ toJson $volumes }}
{{- end }}

{{/* The worker renders for syncs, and the API for pull requests. Takes (list addons component) of the values. */}}
{{- define "fairlead.renderArgs" }}
  {{- with (((last .).resources).requests).memory }}
  - --memory-budget={{ . }}
  {{- end }}
  {{- with (first .).allowRemoteHosts }}
  - {{ print "--allow-remote-hosts=" (join "," .) | quote }}
  {{- end }}
  {{- range $name, $limits := pick (first .) "render" "build" }}
  {{- with $limits.timeout }}
  - --{{ $name }}-timeout={{ . }}
  {{- end }}
  {{- with $limits.memoryMiB }}
  - --{{ $name }}-memory-mib={{ int64 . }}
  {{- end }}
  {{- end }}
{{- end }}

{{- define "fairlead.worker" -}}
args:
  {{- include "fairlead.scopeArgs" . | nindent 2 }}
  - --providers=/mnt/config/providers.yaml
  - --system-namespace={{ .Release.Namespace }}
  - --api-url={{ include "fairlead.apiURL" . }}
  - --api-token-file=/mnt/tokens/read
  {{- include "fairlead.renderArgs" (list .Values.addons .Values.worker) }}
  {{- with include "fairlead.keyService" . | fromYaml }}
  - --sops-key-service=unix:///mnt/sops/keyservice.sock
  {{- with .allowedNamespaces }}
  - {{ print "--sops-key-service-namespaces=" (join "," .) | quote }}
  {{- end }}
  {{- end }}
  {{- with .Values.defaultProbeURL }}
  - {{ print "--default-probe-url=" . | quote }}
  {{- end }}
  {{- with .Values.clusterName }}
  - {{ print "--cluster-name=" . | quote }}
  {{- end }}
{{- /* The upgrade check cannot read a provider's kubeconfig. A new path rolls the workers, so that `--wait` tests it. */}}
annotations:
  {{- $kubeconfigs := list }}
  {{- range .Values.providers }}{{ $kubeconfigs = append $kubeconfigs (.kubernetes | default dict).kubeconfig }}{{ end }}
  {{- with compact $kubeconfigs }}
  fairlead.rendimiento.ai/kubeconfigs: {{ sortAlpha . | uniq | join "," | quote }}
  {{- end }}
ports: {metrics: 9102, health: 9103}
env: {{- include "fairlead.temporalEnv" . | nindent 2 }}
volumes:
  {{- include "fairlead.controllerVolumes" . | nindent 2 }}
  tokens: {{ include "fairlead.secretKey" (list (include "fairlead.tokenSecret" .) "read") }}
  {{- if include "fairlead.keyService" . }}
  sops: {emptyDir: {}}
  {{- end }}
{{- end }}

{{- define "fairlead.api" -}}
{{- $postgres := .Values.leases.postgres }}
{{- $oidc := .Values.api.oidc | default dict }}
{{- if and (gt (int .Values.api.replicas) 1) (not $postgres.secret) }}
{{- fail "api.replicas above 1 requires leases.postgres.secret" }}
{{- end }}
args:
  {{- include "fairlead.scopeArgs" . | nindent 2 }}
  - --system-namespace={{ .Release.Namespace }}
  - --tokens=/mnt/tokens/tokens.yaml
  {{- if not .Values.auth.existingSecret }}
  - --generated-tokens-secret={{ include "fairlead.tokenSecret" . }}
  {{- end }}
  {{- if not (include "fairlead.writable" .) }}
  - --settings-read-only
  {{- end }}
  - --import-namespace={{ first (.Values.namespaces | default (list .Release.Namespace)) }}
  {{- if .Values.addons.enabled }}
  - --worker-url=http://{{ include "fairlead.name" . }}-worker.{{ .Release.Namespace }}.svc:9102
  {{- include "fairlead.renderArgs" (list .Values.addons .Values.api) }}
  {{- end }}
  {{- if and .Values.gateway.enabled (gt (int .Values.gateway.replicas) 0) }}
  - --check-gateway={{ include "fairlead.name" . }}-gateway.{{ .Release.Namespace }}.svc:8091
  - {{ print "--gateway-url=" (include "fairlead.gatewayURL" .) | quote }}
  {{- if not (include "fairlead.gatewayCASource" .) }}
  - --gateway-opaque
  {{- end }}
  {{- end }}
  - --targets=/mnt/config/targets.yaml
  {{- if .Values.api.catalog }}
  - --catalog=/mnt/config/catalog.yaml
  {{- end }}
  {{- if $postgres.secret }}
  - --leases-postgres=/mnt/leases/{{ $postgres.key }}
  - --leases-leader-lease={{ $postgres.leaderLease }}
  - --advertise-url={{ include "fairlead.apiScheme" . }}://$(POD_IP):8090
  {{- else }}
  - --leases=/mnt/leases/leases.db
  {{- end }}
  {{- if .Values.api.tls.secret }}
  - --tls-cert-file=/mnt/api-tls/tls.crt
  - --tls-key-file=/mnt/api-tls/tls.key
  - --tls-peer-name={{ include "fairlead.apiHost" . }}
  {{- end }}
  {{- if $oidc.issuer }}
  {{- include "fairlead.oidcArgs" . | nindent 2 }}
  {{- end }}
  {{- with .Values.clusterName }}
  - {{ print "--cluster-name=" . | quote }}
  {{- end }}
  {{- with include "fairlead.temporalUI" . }}
  - {{ print "--temporal-ui-url=" . | quote }}
  {{- end }}
ports: {http: 8090}
env: {{- include "fairlead.temporalEnv" . | nindent 2 }}
volumes:
  {{- include "fairlead.controllerVolumes" . | nindent 2 }}
  {{- if .Values.auth.existingSecret }}
  tokens: {{ include "fairlead.secretKey" (list .Values.auth.existingSecret "tokens.yaml") }}
  {{- else }}
  tokens:
    projected:
      sources:
        - secret: {name: {{ include "fairlead.tokenSecret" . }}, items: [{key: tokens.yaml, path: tokens.yaml}]}
        - secret: {name: {{ include "fairlead.name" . }}-auth-tokens, items: [{key: tokens.yaml, path: tokens.yaml.from-values}]}
  {{- end }}
  {{- if $postgres.secret }}
  leases: {{ include "fairlead.secretKey" (list $postgres.secret $postgres.key) }}
  {{- else }}
  leases:
    persistentVolumeClaim:
      claimName: {{ .Values.leases.volume.existingClaim | default (printf "%s-leases" (include "fairlead.name" .)) | quote }}
  {{- end }}
  {{- with .Values.api.tls.secret }}
  api-tls: {secret: {secretName: {{ quote . }}}}
  {{- end }}
  {{- if $oidc.issuer }}
  oidc: {secret: {secretName: {{ required "api.oidc.issuer requires api.oidc.secret" $oidc.secret | quote }}}}
  {{- with $oidc.caSecret }}
  oidc-ca: {{ include "fairlead.secretKey" (list . "ca.crt") }}
  {{- end }}
  {{- end }}
{{- end }}

{{- define "fairlead.oidcArgs" -}}
{{- $oidc := .Values.api.oidc }}
{{- $redirect := $oidc.redirectURL | default (print (include "fairlead.consoleURL" .) "/login/callback") }}
{{- if not (regexMatch "^(https://|http://(localhost|127[.]0[.]0[.]1)[:/])" $redirect) }}
{{- fail "api.oidc.issuer requires an https:// address for the console: set ingress.tlsSecret or consoleURL" }}
{{- end }}
{{- if not $oidc.groups }}{{ fail "api.oidc.issuer requires api.oidc.groups" }}{{ end }}
{{- $flags := dict "issuer" $oidc.issuer "client-id" (required "api.oidc.issuer requires api.oidc.clientID" $oidc.clientID) "redirect-url" $redirect
  "groups-claim" $oidc.groupsClaim "name-claim" $oidc.nameClaim "scopes" (join "," $oidc.scopes) "session-ttl" $oidc.sessionTTL -}}
- --oidc-client-secret-file=/mnt/oidc/client-secret
- --oidc-session-key-file=/mnt/oidc/session-key
{{- if $oidc.caSecret }}
- --oidc-ca-file=/mnt/oidc-ca/ca.crt
{{- end }}
{{- range $flag, $value := $flags }}{{ if $value }}
- {{ printf "--oidc-%s=%s" $flag $value | quote }}
{{- end }}{{ end }}
{{- range $group, $access := $oidc.groups }}
{{- if kindIs "string" $access }}
- {{ printf "--oidc-group=%s=%s" $group $access | quote }}
{{- else }}{{ range $access.scopes }}
- {{ printf "--oidc-group=%s=%s:%s" $group . (join "," $access.namespaces) | quote }}
{{- end }}{{ end }}
{{- end }}
{{- end }}

{{- define "fairlead.gateway" -}}
{{- /* These values are absent after `helm upgrade --reuse-values` from an older chart. */}}
{{- $ca := dig "intercept" "caSecret" "" .Values.gateway }}
{{- $generatedCA := eq (include "fairlead.gatewayCASource" .) "chart" }}
{{- $targetCA := dig "intercept" "targetCASecret" "" .Values.gateway }}
{{- $tls := dig "tls" "secret" "" .Values.gateway }}
{{- $clients := dig "clients" "secret" "" .Values.gateway }}
args:
  - --api-url={{ include "fairlead.apiURL" . }}
  {{- if $ca }}
  - --gateway-ca-cert=/mnt/gateway-ca/tls.crt
  - --gateway-ca-key=/mnt/gateway-ca/tls.key
  {{- else if $generatedCA }}
  - --gateway-ca-cert=/mnt/generated-ca/tls.crt
  - --gateway-ca-key=/mnt/generated-ca/tls.key
  {{- end }}
  {{- if $targetCA }}
  - --gateway-target-ca=/mnt/target-ca/ca.crt
  {{- end }}
  {{- if $tls }}
  - --gateway-tls-cert=/mnt/gateway-tls/tls.crt
  - --gateway-tls-key=/mnt/gateway-tls/tls.key
  {{- end }}
  {{- if $clients }}
  - --gateway-clients=/mnt/gateway-clients/clients.yaml
  {{- end }}
ports: {gateway: 8091, metrics: 9102, health: 9103}
env: {}
volumes: {
  {{- with $ca }}gateway-ca: {secret: {secretName: {{ quote . }}}}, {{ end }}
  {{- if $generatedCA }}generated-ca: {secret: {secretName: {{ include "fairlead.name" . }}-generated-ca}}, {{ end }}
  {{- with $targetCA }}target-ca: {{ include "fairlead.secretKey" (list . "ca.crt") }}, {{ end }}
  {{- with $tls }}gateway-tls: {secret: {secretName: {{ quote . }}}}, {{ end }}
  {{- with $clients }}gateway-clients: {secret: {secretName: {{ quote . }}}}{{ end -}}
}
{{- end }}

{{- define "fairlead.gatewayURL" -}}
{{- $tls := or (dig "tls" "secret" "" .Values.gateway) (contains "--gateway-tls-cert" (toJson .Values.gateway.extraArgs)) }}
{{- with .Values.gateway.url }}{{ . }}
{{- else }}http{{ if $tls }}s{{ end }}://{{ include "fairlead.name" . }}-gateway.{{ .Release.Namespace }}.svc:8091
{{- end }}
{{- end }}

{{- define "fairlead.scopeArgs" -}}
- --only=proxies{{ if .Values.addons.enabled }},addons{{ end }}
- --settings-secret={{ include "fairlead.name" . }}-settings
{{- with .Values.namespaces }}
- --namespace={{ join "," . }}
{{- end }}
{{- end }}

{{/* Empty if the console is reached only by a port-forward. */}}
{{- define "fairlead.consoleURL" -}}
{{- if .Values.consoleURL }}{{ trimSuffix "/" .Values.consoleURL }}
{{- else if .Values.ingress.enabled }}http{{ if .Values.ingress.tlsSecret }}s{{ end }}://{{ .Values.ingress.host }}
{{- end }}
{{- end }}

{{/* Empty if the address of the Temporal UI is not known. */}}
{{- define "fairlead.temporalUI" -}}
{{- if .Values.temporal.uiURL }}{{ .Values.temporal.uiURL }}
{{- else if not .Values.temporal.address }}http://127.0.0.1:8233
{{- end }}
{{- end }}

{{/*
The claim of the evaluation server, or empty. A claim that cannot bind would stop Temporal, so by default there is one
only if the leases already depend on a default StorageClass that provisions volumes. An earlier claim stays in use.
Without a cluster, the lease store's claim stands for such a class, and Temporal's uses the same one.
Only an installer of the add-on controller is sure to have permission to list StorageClasses.
The values are absent after `helm upgrade --reuse-values` from an older chart.
*/}}
{{- define "fairlead.temporalClaim" -}}
{{- $volume := .Values.temporal.evaluation.volume | default dict }}
{{- $name := print (include "fairlead.name" .) "-temporal" }}
{{- $leases := .Values.leases }}
{{- if not (dig "enabled" true $volume) }}
{{- else if $volume.existingClaim }}{{ $volume.existingClaim }}
{{- else if or $volume.storageClass (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $name) }}{{ $name }}
{{- else if or $leases.postgres.secret $leases.volume.existingClaim }}
{{- else if not (include "fairlead.connected" .) }}{{ $name }}
{{- else if .Values.addons.enabled }}
{{- $provisions := false }}
{{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}
{{- $default := eq (dig "metadata" "annotations" "storageclass.kubernetes.io/is-default-class" "" .) "true" }}
{{- $usedByLeases := or (not $leases.volume.storageClass) (eq $leases.volume.storageClass .metadata.name) }}
{{- if and $default $usedByLeases (ne .provisioner "kubernetes.io/no-provisioner") }}{{ $provisions = true }}{{ end }}
{{- end }}
{{- if $provisions }}{{ $name }}{{ end }}
{{- end }}
{{- end }}

{{- define "fairlead.temporalEnv" -}}
{{- $t := .Values.temporal -}}
TEMPORAL_ADDRESS: {value: {{ $t.address | default (printf "%s-temporal.%s.svc:7233" (include "fairlead.name" .) .Release.Namespace) | quote }}}
TEMPORAL_NAMESPACE: {value: {{ quote $t.namespace }}}
{{- if not $t.address }}
TEMPORAL_TLS_SERVER_NAME: {value: localhost}
TEMPORAL_TLS_SERVER_CA_CERT_PATH: {value: /mnt/temporal-credential/tls.pem}
TEMPORAL_TLS_CLIENT_CERT_PATH: {value: /mnt/temporal-credential/tls.pem}
TEMPORAL_TLS_CLIENT_KEY_PATH: {value: /mnt/temporal-credential/tls.pem}
{{- end }}
{{- if $t.apiKeySecret }}
TEMPORAL_API_KEY_FILE: {value: /mnt/temporal-key/api-key}
{{- end }}
{{- if $t.tls.enabled }}
TEMPORAL_TLS: {value: "true"}
{{- end }}
{{- with $t.tls.serverName }}
TEMPORAL_TLS_SERVER_NAME: {value: {{ quote . }}}
{{- end }}
{{- if $t.tls.caSecret }}
TEMPORAL_TLS_SERVER_CA_CERT_PATH: {value: /mnt/temporal-ca/ca.crt}
{{- end }}
{{- if $t.tls.clientSecret }}
TEMPORAL_TLS_CLIENT_CERT_PATH: {value: /mnt/temporal-client/tls.crt}
TEMPORAL_TLS_CLIENT_KEY_PATH: {value: /mnt/temporal-client/tls.key}
{{- end }}
{{- end }}

{{- define "fairlead.controllerVolumes" -}}
config: {configMap: {name: {{ include "fairlead.name" . }}-config}}
{{- if not .Values.temporal.address }}
temporal-credential: {{ include "fairlead.secretKey" (list (print (include "fairlead.name" .) "-temporal-credential") "tls.pem") }}
{{- end }}
{{- with .Values.temporal.apiKeySecret }}
temporal-key: {{ include "fairlead.secretKey" (list . "api-key") }}
{{- end }}
{{- with .Values.temporal.tls.caSecret }}
temporal-ca: {{ include "fairlead.secretKey" (list . "ca.crt") }}
{{- end }}
{{- with .Values.temporal.tls.clientSecret }}
temporal-client: {secret: {secretName: {{ quote . }}}}
{{- end }}
{{- end }}

{{/* A volume source that exposes one key of a Secret. Takes (list secret key). */}}
{{- define "fairlead.secretKey" -}}
{secret: {secretName: {{ first . | quote }}, items: [{key: {{ last . | quote }}, path: {{ last . | quote }}}]}}
{{- end }}
