{{- $ca := genCA "example" 30 }}
apiVersion: v1
kind: Secret
metadata:
  name: random
  annotations:
    checksum: {{ randAlphaNum 10 | sha256sum }}
stringData:
  password: {{ randAlphaNum 16 }}
  id: {{ uuidv4 }}
  ca.crt: {{ $ca.Cert | quote }}
  ca.key: {{ $ca.Key | quote }}
  kube: {{ .Capabilities.KubeVersion.Version }}
