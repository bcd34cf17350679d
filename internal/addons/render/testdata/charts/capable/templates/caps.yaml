apiVersion: v1
kind: ConfigMap
metadata:
  name: caps
data:
  version: "{{ .Capabilities.KubeVersion.Version }} {{ .Capabilities.KubeVersion }} {{ .Capabilities.KubeVersion.GitVersion }}"
  minor: "{{ .Capabilities.KubeVersion.Major }}.{{ .Capabilities.KubeVersion.Minor }}"
  helm: "{{ .Capabilities.HelmVersion.Version }} {{ .Capabilities.HelmVersion.GitCommit }} {{ .Capabilities.HelmVersion.GoVersion }}"
  all: {{ .Capabilities.APIVersions | toJson | quote }}
  widgets: "{{ .Capabilities.APIVersions.Has "example.com/v1" }} {{ .Capabilities.APIVersions.Has "example.com/v1/Widget" }}"
  apps: "{{ .Capabilities.APIVersions.Has "apps/v1" }}"
  new: "{{ semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version }}"
