apiVersion: batch/v1
kind: Job
metadata:
  name: random
  annotations: {helm.sh/hook: pre-install}
spec: {nonce: {{ randAlphaNum 8 | quote }}}
