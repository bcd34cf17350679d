{{- $s := lookup "v1" "Secret" .Release.Namespace "known" }}
apiVersion: v1
kind: Secret
metadata: {name: known}
data:
  password: {{ if $s }}{{ $s.data.password }}{{ else }}new{{ end }}
  {{- if $s }}{{ $_ := set $s.data "password" "changed" }}{{ end }}
  count: {{ len ((lookup "v1" "Node" "" "").items) | quote }}
  again: {{ (lookup "v1" "Secret" .Release.Namespace "known") | toJson | quote }}
  env: {{ lookup "v1" "Secret" "elsewhere" "absent" | toJson | quote }}
