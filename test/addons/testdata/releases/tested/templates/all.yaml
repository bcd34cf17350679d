{{- $password := (lookup "v1" "Secret" .Release.Namespace "db").data | default dict | dig "password" (randAlphaNum 16 | b64enc) }}
apiVersion: v1
kind: Secret
metadata: {name: db}
data: {password: {{ $password }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data: {v: "{{ .Values.v }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: test-login, annotations: {helm.sh/hook: test-success, helm.sh/hook-weight: "-1"}}
data: {password: {{ $password }}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: check, annotations: {helm.sh/hook: test}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "example.test/j:{{ .Values.test }}"}]}}}
