apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: web
          {{- if .Values.crash }}
          image: localhost/squid:dev
          env: [{name: CRASH, value: {{ quote .Values.crash }}}]
          # The image has no sleep, so the shell polls the clock for two to three seconds before it exits.
          command:
            - /bin/sh
            - -c
            - read now _ < /proc/uptime; end=$$((${now%.*} + 3)); while [ ${now%.*} -lt $end ]; do read now _ < /proc/uptime; done; exit 1
          {{- else }}
          image: localhost/pause:{{ .Values.tag | default "dev" }}
          {{- end }}
          imagePullPolicy: Never
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
