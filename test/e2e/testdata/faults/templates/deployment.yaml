apiVersion: apps/v1
kind: Deployment
metadata: {name: monitoring-stack-prometheus-server}
spec:
  selector: {matchLabels: {app: server}}
  template:
    metadata: {labels: {app: server}}
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: prometheus-server
          imagePullPolicy: Never
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          {{- if eq .Values.fault "crash" }}
          image: localhost/squid:dev
          command: [/bin/sh, -c, 'printf "%s-%s" last words | { read -r line; echo $line; echo $line > /dev/termination-log; }; exit 3']
          {{- else if eq .Values.fault "memory" }}
          image: localhost/squid:dev
          command: [/bin/sh, -c, 'text=x; while :; do text=$text$text; done']
          resources: {limits: {memory: 32Mi}}
          {{- else }}
          image: localhost/pause:{{ if eq .Values.fault "image" }}missing{{ else }}dev{{ end }}
          {{- end }}
          {{- if eq .Values.fault "probe" }}
          readinessProbe: {tcpSocket: {port: 9090}, periodSeconds: 2}
          {{- else if eq .Values.fault "node" }}
          resources: {requests: {cpu: "1000"}}
          {{- end }}
