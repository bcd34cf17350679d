# Every run of this hook recreates the ConfigMap, which changes its UID.
apiVersion: v1
kind: ConfigMap
metadata:
  name: hook
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
data:
  revision: {{ .Release.Revision | quote }}
