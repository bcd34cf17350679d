apiVersion: v1
kind: Pod
metadata: {name: crawler}
spec:
  restartPolicy: Never
  hostAliases: # the cluster has no DNS
    - {ip: $API, hostnames: [fairlead-api.egress.svc]}
    - {ip: $GATEWAY, hostnames: [fairlead-gateway.egress.svc]}
  securityContext: {seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: crawler
      image: localhost/fairlead:dev
      imagePullPolicy: Never
      args: [connect, --proxy-private, --, /usr/bin/curl, -fsS, --max-time, "20", "$SITE"]
      env:
        - {name: FAIRLEAD_API_URL, value: "http://fairlead-api.egress.svc:8090"}
        - {name: FAIRLEAD_TOKEN_FILE, value: /mnt/token/crawler}
      volumeMounts:
        - {name: token, mountPath: /mnt/token}
        # The image has no curl, so the pod uses the machine's.
        - {name: usr, mountPath: /usr, readOnly: true}
        - {name: usr, mountPath: /lib, subPath: lib, readOnly: true}
        - {name: usr, mountPath: /lib64, subPath: lib64, readOnly: true}
  volumes:
    - {name: token, secret: {secretName: token}}
    - {name: usr, hostPath: {path: /usr}}
