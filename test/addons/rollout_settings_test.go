//go:build verify

package addons_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
)

// knobs are the settings of a chart that renders each of them in another way. A missing one has its default.
type knobs map[string]string

// The settings that the clusters share. A switch is true or false, and any other setting has a new value each time.
var (
	uniqueSettings = []string{"tag", "workers", "level", "scheme", "port"}
	goodSwitches   = []string{"smtp", "listPods", "quietFirst"}
	// badSwitches make a release fail while they are true.
	badSwitches    = []string{"ldap", "listSecrets", "denyFirst"}
	sharedSettings = slices.Concat(uniqueSettings, goodSwitches, badSwitches)
)

// settingsTemplate has an image, a plain field, a line of a text, a value that is joined with the cluster's own,
// repeated lines, unnamed list entries, and arguments whose order changes. forcedPort overrides port under another name.
//
// The annotation tells the oracle what is in effect. Fairlead ignores it, as it does every checksum.
const settingsTemplate = `{{- $v := set (omit .Values "forcedPort") "port" (.Values.forcedPort | default .Values.port) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
  annotations: {checksum/settings: {{ toJson $v | quote }}}
spec:
  template:
    spec:
      containers:
        - name: web
          image: {{ $v.host }}/app:{{ $v.tag }}
          envFrom: [{configMapRef: {name: conf}}]
          args:
            - --id={{ $v.site }}
            - {{ if eq $v.quietFirst "true" }}--quiet{{ else }}--log{{ end }}
            - {{ if eq $v.quietFirst "true" }}--log{{ else }}--quiet{{ end }}
          command: {{ if eq $v.denyFirst "true" }}[serve, deny, allow]{{ else }}[serve, allow, deny]{{ end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: conf}
data:
  workers: {{ $v.workers }}
  own: {{ $v.own }}
  backend: {{ $v.scheme }}://{{ $v.host }}:{{ $v.port }}
  ini: |
    site = {{ $v.site }}
    level = {{ $v.level }}
    [metrics]
    enabled = true
    [anonymous]
    enabled = false
    [smtp]
    enabled = {{ $v.smtp }}
    [ldap]
    enabled = {{ $v.ldap }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: app}
rules:
  - {resources: [configmaps], resourceNames: [{{ $v.site }}], verbs: [get, list]}
  - {resources: [pods], verbs: [get{{ if eq $v.listPods "true" }}, list{{ end }}]}
  - {resources: [secrets], verbs: [get{{ if eq $v.listSecrets "true" }}, list{{ end }}]}
`

func defaultSettings() knobs {
	s := knobs{"own": "same", "site": "same"}
	for _, name := range sharedSettings {
		s[name] = "false"
	}

	for _, name := range uniqueSettings {
		s[name] = "v0"
	}

	return s
}

func (s knobs) String() string {
	text, _ := json.Marshal(s) // strings can be encoded
	return string(text)
}

func parseSettings(text string) (s knobs) {
	_ = json.Unmarshal([]byte(text), &s) // String or the template wrote it
	return s
}

func isBad(name, value string) bool {
	return strings.Contains(value, "bad") || slices.Contains(badSwitches, name) && value == "true"
}

// broken returns the name of a setting that makes the release fail, or "".
func (s knobs) broken() string {
	for _, name := range sharedSettings {
		if isBad(name, s[name]) {
			return name
		}
	}

	return ""
}

// settingsOf returns the settings in effect in a render, and whether they are healthy.
func settingsOf(set manifest.Set) (text string, healthy bool) {
	i := slices.IndexFunc(set.Objects, func(o manifest.Object) bool { return o.GetKind() == "Deployment" })
	text = set.Objects[i].GetAnnotations()["checksum/settings"]
	return text, parseSettings(text).broken() == ""
}

// valuesFiles are the files common, staging and production of a commit.
type valuesFiles map[string]knobs

func (f valuesFiles) clone() valuesFiles {
	out := valuesFiles{}
	for name, values := range f {
		out[name] = maps.Clone(values)
	}

	return out
}

// effective returns the settings that a cluster would run.
func (f valuesFiles) effective(cluster string) knobs {
	s := defaultSettings()
	maps.Copy(s, f["common"])
	maps.Copy(s, f[cluster])

	if port, forced := s["forcedPort"]; forced {
		s["port"] = port
		delete(s, "forcedPort")
	}

	return s
}

// files returns the commit's files. With remediation, staging rolls back a release that fails.
func (f valuesFiles) files(remediation bool) map[string]string {
	files := map[string]string{
		"chart/Chart.yaml":         "{apiVersion: v2, name: app, version: 1.0.0}",
		"chart/values.yaml":        defaultSettings().String(),
		"chart/templates/all.yaml": settingsTemplate,
		"values/common.yaml":       f["common"].String(),
	}
	for _, cluster := range []string{"staging", "production"} {
		files["values/"+cluster+".yaml"] = f[cluster].String()
		files[cluster+"/app.yaml"] = "name: app\nnamespace: app\ngit: {path: chart}\nvaluesFiles: [values/common.yaml, values/" + cluster + ".yaml]\n"
	}

	if remediation {
		files["staging/app.yaml"] += "remediation: {rollback: true, timeout: 5m}\n"
	}

	return files
}
