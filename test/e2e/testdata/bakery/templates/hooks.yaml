apiVersion: batch/v1
kind: Job
metadata:
  name: build
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "bakery.pod" . | nindent 6 }}
      serviceAccountName: builder
      containers:
        - name: build
          {{- include "bakery.container" . | nindent 10 }}
          command: [sh, -ec]
          args: ["test -s /var/run/secrets/kubernetes.io/serviceaccount/token; echo the oven is built"]
---
# This hook fails until the ConfigMap licence exists. The chart does not create it.
apiVersion: batch/v1
kind: Job
metadata:
  name: open
  annotations:
    helm.sh/hook: post-install
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed,hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "bakery.pod" . | nindent 6 }}
      containers:
        - name: open
          {{- include "bakery.container" . | nindent 10 }}
          command: [sh, -ec]
          args: ["test -f /licence/number || { echo there is no licence; exit 1; }; read -r number < /licence/number || test -n \"$number\"; echo open with licence $number"]
          volumeMounts: [{name: licence, mountPath: /licence}]
      volumes:
        - {name: licence, configMap: {name: licence, optional: true}}
---
# Kubernetes would delete this Job as soon as it finishes.
apiVersion: batch/v1
kind: Job
metadata:
  name: count
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-output-log-policy: hook-succeeded
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 0
  template:
    spec:
      {{- include "bakery.pod" . | nindent 6 }}
      containers:
        - name: count
          {{- include "bakery.container" . | nindent 10 }}
          command: [sh, -ec]
          args: ["echo from now on {{ .Values.sells }}"]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: close
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: hook-succeeded
    helm.sh/hook-output-log-policy: hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "bakery.pod" . | nindent 6 }}
      containers:
        - name: close
          {{- include "bakery.container" . | nindent 10 }}
          command: [sh, -ec]
          args: ["echo closed"]
