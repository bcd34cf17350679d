apiVersion: v1
kind: Service
metadata: {{- include "fairlead.metadata" (list . "api") | nindent 2 }}
spec:
  {{- with .Values.api.service }}{{ toYaml . | nindent 2 }}{{ end }}
  selector: {{- include "fairlead.labels" (list . "api") | nindent 4 }}
  ports:
    - {name: http, port: 8090, targetPort: http, appProtocol: {{ include "fairlead.apiScheme" . }}}
{{- if .Values.addons.enabled }}
---
# The API reads the live objects of add-ons through the worker. The port is not named "metrics",
# so that the ServiceMonitor does not scrape it twice.
apiVersion: v1
kind: Service
metadata: {{- include "fairlead.metadata" (list . "worker") | nindent 2 }}
spec:
  {{- with .Values.worker.service }}{{ toYaml . | nindent 2 }}{{ end }}
  selector: {{- include "fairlead.labels" (list . "worker") | nindent 4 }}
  ports:
    - {name: objects, port: 9102, targetPort: metrics}
{{- end }}
{{- if .Values.gateway.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "fairlead.metadata" (list . "gateway") | nindent 2 }}
spec:
  {{- with .Values.gateway.service }}{{ toYaml . | nindent 2 }}{{ end }}
  selector: {{- include "fairlead.labels" (list . "gateway") | nindent 4 }}
  ports:
    - {name: gateway, port: 8091, targetPort: gateway}
{{- end }}
{{- with .Values.ingress }}
{{- if .enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "fairlead.metadata" (list $ "api") | nindent 2 }}
  annotations: {{ toJson .annotations }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls:
    - {hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecret }}}
  {{- end }}
  rules:
    - host: {{ required "ingress.enabled requires ingress.host" .host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ include "fairlead.name" $ }}-api, port: {name: http}}
{{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "fairlead.metadata" (list . "ingress") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "fairlead.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8090}, {port: 8091}]
      from:
        - podSelector:
            matchLabels: {{- include "fairlead.selector" . | nindent 14 }}
        {{- with .Values.networkPolicy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
    - ports: [{port: 9102}]
      from:
        - podSelector:
            matchLabels: {{- include "fairlead.labels" (list . "api") | nindent 14 }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 8090}, {port: 9102}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
