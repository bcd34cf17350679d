{{- if not .Values.temporal.address }}
{{- if or .Values.temporal.apiKeySecret (values .Values.temporal.tls | compact) }}
{{- fail "temporal.tls and temporal.apiKeySecret require temporal.address" }}
{{- end }}
{{- $id := list . "temporal" }}
{{- $values := .Values.temporal.evaluation }}
{{- $volume := $values.volume | default dict }}
{{- $claim := include "fairlead.temporalClaim" . }}
{{- if and $claim (not $volume.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{- include "fairlead.metadata" $id | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- /* With a cluster, the leases' class is the default one. A claim of 0.12.0 names none, and a rollback could not remove the field. */}}
  {{- $leaseClass := ternary .Values.leases.volume.storageClass "" (empty (include "fairlead.connected" .)) }}
  {{- with $volume.storageClass | default $leaseClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ $volume.size | default "4Gi" | quote }}}
---
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "fairlead.metadata" $id | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "fairlead.labels" $id | nindent 6 }}
  template:
    metadata:
      labels: {{- include "fairlead.labels" $id | nindent 8 }}
    spec:
      {{- include "fairlead.podSpec" (list . dict) | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: temporal
          image: {{ include "fairlead.qualifiedImage" $values.image }}
          args:
            - server
            - start-dev
            {{- /* The server has no authentication. Only the sidecar and a port forward reach it. */}}
            - --ip=127.0.0.1
            - --ui-ip=127.0.0.1
            {{- if $claim }}
            {{- /* The server does not migrate its database, so each image has its own. */}}
            - --db-filename=/data/temporal-{{ sha256sum $values.image | trunc 8 }}.db
            {{- else }}
            - --db-filename=/tmp/temporal.db
            {{- end }}
            - --sqlite-pragma=journal_mode=WAL
            - --sqlite-pragma=synchronous=NORMAL
            {{- /* The check contacts Temporal's public servers. */}}
            - --dynamic-config-value=frontend.enableServerVersionCheck=false
            - {{ print "--namespace=" .Values.temporal.namespace | quote }}
          env:
            - {name: HOME, value: /tmp}
            - {name: USER, value: temporal}
          resources: {{ toJson $values.resources }}
          securityContext: {{- include "fairlead.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if $claim }}
            - {name: data, mountPath: /data}
            {{- end }}
        {{- /* This is not Fairlead's image, because an upgrade that restarts Temporal could not be rolled back. */}}
        - name: proxy
          image: {{ include "fairlead.temporalProxyImage" . }}
          command:
            - sh
            - -ec
            - |
              cp /mnt/credential/tls.pem /tmp/tls.pem
              cat > /tmp/haproxy.cfg <<END
              global
                maxconn 1000
                hard-stop-after 5s
              defaults
                timeout connect 5s
                timeout client 10s
                timeout server 10s
                timeout tunnel 1h
              listen temporal
                bind $POD_IP:7233 ssl crt /tmp/tls.pem ca-file /tmp/tls.pem verify required alpn h2
                server local 127.0.0.1:7233 check inter 1s rise 1
              frontend ready
                mode http
                bind $POD_IP:7234
                monitor-uri /readyz
                monitor fail if { nbsrv(temporal) eq 0 }
              END
              exec haproxy -W -db -f /tmp/haproxy.cfg
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports:
            - {name: grpc, containerPort: 7233}
            - {name: health, containerPort: 7234}
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            periodSeconds: 2
            timeoutSeconds: 2
          {{- /* HAProxy reads the certificate once, so it restarts after a rotation. */}}
          livenessProbe:
            exec: {command: [cmp, -s, /mnt/credential/tls.pem, /tmp/tls.pem]}
            timeoutSeconds: 5
          {{- /* A namespace's quota may require limits of every container. */}}
          {{- $resources := dict "requests" (dict "cpu" "10m" "memory" "32Mi") }}
          {{- if ($values.resources).limits }}{{ $_ := set $resources "limits" (dict "cpu" "500m" "memory" "128Mi") }}{{ end }}
          resources: {{ toJson $resources }}
          securityContext: {{- include "fairlead.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: proxy-tmp, mountPath: /tmp}
            - {name: credential, mountPath: /mnt/credential}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: proxy-tmp, emptyDir: {medium: Memory}}
        - {name: credential, secret: {secretName: {{ include "fairlead.name" . }}-temporal-credential}}
        {{- with $claim }}
        - {name: data, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "fairlead.metadata" $id | nindent 2 }}
spec:
  {{- with $values.service }}{{ toYaml . | nindent 2 }}{{ end }}
  selector: {{- include "fairlead.labels" $id | nindent 4 }}
  ports:
    - {name: grpc, port: 7233, targetPort: grpc, appProtocol: tls}
---
# A second line of defence, which does not depend on networkPolicy.enabled.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "fairlead.metadata" $id | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "fairlead.labels" $id | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7233}]
      from:
        - podSelector:
            matchLabels: {{- include "fairlead.selector" . | nindent 14 }}
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: In, values: [starter, worker, api]}
{{- end }}
