//go:build verify

package addons_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
)

// The parts of a content that the clusters share.
const tagPart, versionPart, valuePart = 0, 1, 2

// content is what a cluster runs: an image's tag, a version, a value, and a value that each cluster has for itself.
// Without a chart, the version is a value that each cluster joins with its own name. A bad part fails.
type content struct {
	shared [3]string
	own    string
}

func (c content) tag() string { return strings.Join(append(c.shared[:], c.own), "_") }
func (c content) bad() bool   { return strings.Contains(c.tag(), "bad") }

func parseTag(tag string) content {
	parts := strings.Split(tag, "_")
	return content{[3]string(parts), parts[3]}
}

// tree is a commit: a base, and an overlay for each cluster.
type tree struct {
	base                [3]string
	staging, production overlay
	// dependency is the tag of the add-on that this one depends on, or "" if there is none.
	dependency string
}

// overlay overrides the parts of the base that it sets. It never sets the version.
type overlay struct {
	content

	// byImages sets the tag with the field images, instead of with a patch or a value.
	byImages bool
}

func (t *tree) overlay(production bool) *overlay {
	if production {
		return &t.production
	}
	return &t.staging
}

func (t *tree) content(production bool) content {
	c := t.overlay(production).content
	for part, value := range t.base {
		c.shared[part] = cmp.Or(c.shared[part], value)
	}
	return c
}

// setBase sets a part for both clusters, in the base.
func (t *tree) setBase(part int, value string) {
	t.base[part] = value
	t.staging.shared[part] = ""
	t.production.shared[part] = ""
}

// site writes trees as files. The clusters differ in their namespaces, names, registries and replicas.
type site struct {
	name string
	// charts is the URL of the chart repository. Without one, the add-on is a kustomization and has no remediation.
	charts string
	// source has the fields of the definitions' git source, for a chart.
	source string
}

func clusterName(production bool) string {
	return map[bool]string{false: "staging", true: "production"}[production]
}

// files returns the files of a commit. A cluster's own value is far enough from the other lines for git to merge them.
func (s site) files(t tree) map[string]string {
	files := map[string]string{
		"values/shared.yaml":      fmt.Sprintf("tag: %s\nvalue: %s\n", t.base[tagPart], t.base[valuePart]),
		"base/kustomization.yaml": "resources: [web.yaml]\n",
		"base/web.yaml": fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: app:%[2]s
          env: [{name: VERSION, value: "${CLUSTER}/%[3]s"}, {name: VALUE, value: %[4]s}, {name: OWN, value: "${OWN}"}]
`, s.name, t.base[tagPart], t.base[versionPart], t.base[valuePart]),
	}
	for _, production := range []bool{false, true} {
		cluster := clusterName(production)
		definition := fmt.Sprintf("name: %s\nnamespace: %s\ncreateNamespace: true\n", s.name, cluster)
		if t.dependency != "" {
			definition += "dependsOn: [{name: " + s.name + "-db}]\n"
			files[cluster+"/db.yaml"] = fmt.Sprintf(`name: %s-db
namespace: default
helm: {repo: %q, chart: parts, version: 1.0.0}
values: {tag: %s}
test: true
remediation: {rollback: true, timeout: 5m}
`, s.name, s.charts, t.dependency)
		}
		if s.charts != "" {
			files[cluster+"/app.yaml"] = definition + s.chart(t, production)
			continue
		}
		files[cluster+"/app.yaml"] = definition + fmt.Sprintf("git: {path: overlays/%s}\nsubstitute: {values: {CLUSTER: %[1]s, OWN: %s}}\n", cluster, t.overlay(production).own)
		files["overlays/"+cluster+"/kustomization.yaml"] = s.kustomization(t, production)
	}
	return files
}

func (s site) chart(t tree, production bool) string {
	o := t.overlay(production)
	var images, values string
	switch tag := o.shared[tagPart]; {
	case tag != "" && o.byImages:
		images = fmt.Sprintf("images: [{name: %s.example/app, newTag: %s}]\n", clusterName(production), tag)
	case tag != "":
		values = "  tag: " + tag + "\n"
	}
	if value := o.shared[valuePart]; value != "" {
		values += "  value: " + value + "\n"
	}
	return fmt.Sprintf(`releaseName: %[1]s-%[2]s
helm: {repo: %[3]q, chart: parts, version: %[4]s}
git: {%[5]s}
valuesFiles: [values/shared.yaml]
%[6]svalues:
  registry: %[2]s.example
%[7]stest: true
remediation: {rollback: true, timeout: 5m}
parameters: [{name: own, value: %[8]s}]
`, s.name, clusterName(production), s.charts, t.base[versionPart], s.source, images, values, o.own)
}

func (s site) kustomization(t tree, production bool) string {
	o := t.overlay(production)
	var newTag, container string
	switch tag := o.shared[tagPart]; {
	case tag != "" && o.byImages:
		newTag = ", newTag: " + tag
	case tag != "":
		container = ", image: 'app:" + tag + "'"
	}
	// The patch lists every variable, because that is what retains their order.
	if value := o.shared[valuePart]; value != "" {
		container += ", env: [{name: VERSION}, {name: VALUE, value: " + value + "}, {name: OWN}]"
	}
	return fmt.Sprintf(`resources: [../../base]
namePrefix: %[1]s-
images: [{name: app, newName: %[1]s.example/app%[2]s}]
patches:
  - patch: |
      {apiVersion: apps/v1, kind: Deployment, metadata: {name: %[3]s}, spec: {revisionHistoryLimit: %[4]d, template: {spec: {containers: [{name: web%[5]s}]}}}}
`, clusterName(production), newTag, s.name, len(clusterName(production)), container)
}

// serveParts serves a good and a bad version of the chart for each change, and returns the repository's URL.
func serveParts(t *testing.T, changes int) string {
	must := env{T: t}.must
	dir := t.TempDir()
	chart, err := loader.Load("testdata/parts")
	must(err)
	index := "apiVersion: v1\nentries:\n  parts:\n"
	for i := range changes + 1 {
		for _, suffix := range []string{"", "-bad"} {
			chart.Metadata.Version = fmt.Sprintf("1.0.%d%s", i, suffix)
			archive, err := chartutil.Save(chart, dir)
			must(err)
			index += fmt.Sprintf("    - {name: parts, version: %s, urls: [%s]}\n", chart.Metadata.Version, filepath.Base(archive))
		}
	}
	must(os.WriteFile(filepath.Join(dir, "index.yaml"), []byte(index), 0o600))
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	return server.URL
}
