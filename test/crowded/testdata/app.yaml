{{- range until 6 }}
apiVersion: v1
kind: ConfigMap
metadata: {name: c{{ . }}}
data: {owner: chart, version: {{ ternary $.Chart.Version "any" (lt . 3) }}}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {version: {{ .Chart.Version }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "example.test/web:{{ .Chart.Version }}"}]
---
{{- if .Values.autoscaled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 5
---
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: tool
  labels: {version: {{ .Chart.Version }}}
spec:
  automountServiceAccountToken: false
  containers: [{name: tool, image: example.test/tool:1}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: setup}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: setup, image: example.test/setup:1}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: standard
  resources: {requests: {storage: 1Gi}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: reader
  labels: {version: {{ .Chart.Version }}}
rules:
  - {apiGroups: [""], resources: [services], verbs: [get]}
  - {apiGroups: [""], resources: [endpoints], verbs: [get]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: {{ .Release.Namespace }}}
webhooks:
  - name: things.example.test
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {name: webhook, namespace: {{ .Release.Namespace }}}}
    rules: [{apiGroups: [unserved.example.test], apiVersions: [v1], operations: [CREATE], resources: [things]}]
    namespaceSelector:
      matchExpressions: [{key: skip-validation, operator: NotIn, values: [v{{ .Chart.Version }}]}]
