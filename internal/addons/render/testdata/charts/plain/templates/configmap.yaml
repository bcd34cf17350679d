apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-plain
  namespace: {{ .Release.Namespace }}
  labels: {{- include "plain.labels" . | nindent 4 }}
data:
  name: {{ .Values.name | quote }}
  big: "{{ .Values.big }}"
  bigInt: "{{ .Values.big | int64 }}"
  huge: "{{ .Values.huge }}"
  hugeInt: "{{ .Values.huge | int64 }}"
  ratio: "{{ .Values.ratio }}"
  dropped: "{{ .Values.dropped }}"
  nested: {{ .Values.nested | toJson | quote }}
  list: {{ toYaml .Values.list | nindent 4 | quote }}
  values: |
    {{- toYaml .Values | nindent 4 }}
  pretty: |
    {{- toYamlPretty .Values | nindent 4 }}
  toml: |
    {{- toToml .Values.nested | nindent 4 }}
  tpl: {{ tpl "{{ .Values.name }}-{{ .Release.Service }}" . }}
  install: "{{ .Release.IsInstall }} {{ .Release.IsUpgrade }} {{ .Release.Revision }}"
  template: {{ .Template.Name }} {{ .Template.BasePath }}
  root: "{{ .Chart.IsRoot }} {{ .Chart.AppVersion }}"
  missing: "{{ .Values.none }}{{ .Values.nested.none }}"
  fromYaml: {{ (fromYaml "a: 1000000").a }}
  dns: "{{ getHostByName "localhost" }}"
  lookup: {{ lookup "v1" "Secret" "default" "x" | toJson | quote }}
