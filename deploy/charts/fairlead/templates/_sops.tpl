{{/* The settings of the SOPS key service as YAML, or nothing if it is disabled. */}}
{{- define "fairlead.keyService" -}}
{{- /* These values are absent after `helm upgrade --reuse-values` from an older chart. */}}
{{- $service := dig "sops" "keyService" dict .Values.AsMap }}
{{- if and $service.enabled .Values.addons.enabled }}{{ toYaml $service }}{{ end }}
{{- end }}

{{/*
The worker's sidecar. It listens on a Unix socket, because it decrypts for anyone who can connect.
Takes (list $ settings).
*/}}
{{- define "fairlead.keyServiceContainer" -}}
{{- $service := last . -}}
name: sops
image: {{ required "sops.keyService.enabled requires sops.keyService.image" $service.image | quote }}
restartPolicy: Always # starts before the worker and stops after it
{{- /* sops does not replace the socket that a killed process left behind. */}}
command: [sh, -c, "rm -f /mnt/sops/keyservice.sock && exec sops keyservice --network unix --address /mnt/sops/keyservice.sock"]
env:
  - {name: HOME, value: /tmp}
  {{- with $service.env }}{{ toYaml . | nindent 2 }}{{ end }}
resources: {{ toJson ($service.resources | default dict) }}
securityContext: {{- include "fairlead.containerSecurity" (first .) | nindent 2 }}
volumeMounts:
  - {name: sops, mountPath: /mnt/sops}
  - {name: sops-tmp, mountPath: /tmp}
  {{- with $service.volumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}
