{{- /*
Validates the files that an upgrade would write, before Helm changes anything. Running pods retain the last valid version
of a file, so `--wait` alone would succeed, and the pods would fail at their next start.
Argo CD runs the hook in every sync, including the first. Its waves create the starter's account before the Job, and
all other objects after it.
The values are absent after `helm upgrade --reuse-values` from an older chart.
*/}}
{{- if dig "upgradeCheck" "enabled" true .Values.AsMap }}
{{- $name := include "fairlead.name" . }}
{{- $id := list . "check" }}
{{- $files := include "fairlead.configFiles" . | fromYaml }}
{{- with .Values.auth.tokens }}{{ $_ := set $files "tokens.yaml" (dict "tokens" . | toYaml) }}{{ end }}
{{- /* The API runs with an invalid catalog, so one that is already installed does not block an upgrade. */}}
{{- if eq (get $files "catalog.yaml") (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-config") | dig "data" "catalog.yaml" "") }}
{{- $_ := unset $files "catalog.yaml" }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "fairlead.metadata" $id | nindent 2 }}
    app.kubernetes.io/managed-by: Helm
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "-1"
stringData: {{ toJson $files }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- if .Release.IsUpgrade }}
  name: {{ $name }}-check
  {{- else }}
  {{- /* `helm template | kubectl apply` creates the hook like any object, and a Job's pod cannot be changed. */}}
  name: {{ trunc 48 $name }}-check-{{ list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 8 }}
  {{- end }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "fairlead.labels" $id | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed,hook-succeeded
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/sync-wave: "-1"
spec:
  {{- /* Argo CD has no timeout, so a pod that cannot start would block its sync forever. */}}
  activeDeadlineSeconds: {{ dig "upgradeCheck" "activeDeadlineSeconds" 600 .Values.AsMap | int64 }}
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  template:
    metadata:
      {{- /* A service mesh's sidecar would keep the Job from completing. */}}
      labels: {{ merge (include "fairlead.labels" $id | fromYaml) (dict "sidecar.istio.io/inject" "false" "kuma.io/sidecar-injection" "disabled") (.Values.starter.podLabels | default dict) | toJson }}
      annotations: {linkerd.io/inject: disabled, consul.hashicorp.com/connect-inject: "false"}
    spec:
      {{- /* The pod runs where a starter may, but is not one of the replicas to spread, and has none of its volumes. */}}
      {{- $pod := omit (include "fairlead.podSpec" (list . .Values.starter.podSpec) | fromYaml) "initContainers" "topologySpreadConstraints" }}
      {{- with $pod.affinity }}{{ $_ := set $pod "affinity" (pick . "nodeAffinity") }}{{ end }}
      {{- $_ := set $pod "restartPolicy" "Never" }}
      {{- $_ := set $pod "automountServiceAccountToken" false }}
      {{- /* The account may carry the pull secret. If it was deleted, Helm recreates it only after the hook. */}}
      {{- if or (lookup "v1" "ServiceAccount" .Release.Namespace (print $name "-starter")) (not (include "fairlead.connected" .)) }}
      {{- $_ := set $pod "serviceAccountName" (print $name "-starter") }}
      {{- end }}
      {{- toYaml $pod | nindent 6 }}
      {{- if not .Values.temporal.address }}
      {{- /* Nothing can be rolled back while Temporal is down, so its sidecar's image is pulled first. */}}
      initContainers:
        - name: temporal-proxy
          image: {{ include "fairlead.temporalProxyImage" . }}
          command: [haproxy, -v]
          resources: {{ toJson .Values.starter.resources }}
          securityContext: {{- include "fairlead.containerSecurity" . | nindent 12 }}
      {{- end }}
      containers:
        - name: check
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - check-config
            {{- range $file, $_ := $files }}
            - --{{ trimSuffix ".yaml" $file }}=/mnt/config/{{ $file }}
            {{- end }}
            {{- /* An image fails here if its starter could not create the Secrets for which the pods wait. */}}
            {{- with include "fairlead.generated" . }}
            - --generate={{ . }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{ toJson .Values.starter.resources }}
          securityContext: {{- include "fairlead.containerSecurity" . | nindent 12 }}
          volumeMounts: [{name: config, mountPath: /mnt/config}]
      volumes: [{name: config, secret: {secretName: {{ $name }}-check}}]
{{- end }}
