{{- /*
`helm uninstall` prints no notes, but it lists the resources that it retains, so this name is the message. A pre-delete
hook could count the proxies, but a release whose image cannot run could then not be uninstalled.
*/}}
{{- if .Values.providers }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "fairlead.name" . }}-any-managed-proxies-keep-running-and-costing-money
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "fairlead.labels" (list . "notice") | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  README: |
    Uninstalling Fairlead does not delete the pods and virtual machines of Managed proxies. To list them, run:
      kubectl get proxypools,proxies --all-namespaces
    Only a running worker deletes their instances. Install the chart again with the same values, and then delete
    the ProxyPools and Proxies. This ConfigMap has no other purpose, and can be deleted.
{{- end }}
