apiVersion: v1
kind: ConfigMap
metadata: {name: site}
data: {host: "www.${DOMAIN}"}
