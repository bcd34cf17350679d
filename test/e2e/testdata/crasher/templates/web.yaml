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
          image: localhost/squid:dev
          imagePullPolicy: Never
          command: [/bin/sh, -c, {{ quote .Values.script }}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
