package bench

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

// BenchmarkAddonCheckClusters checks a change of one chart among 100 add-ons, for 50 clusters and for one. Every cluster
// has its own values in every add-on, so no two renders are equal. It also checks a change that concerns all of them.
func BenchmarkAddonCheckClusters(b *testing.B) {
	one := newCheckedRepository(b, 1)
	many := newCheckedRepository(b, 50)

	for b.Loop() {
		baseline := one.check("HEAD~1")
		took := many.check("HEAD~1")

		b.ReportMetric(0, "ns/op") // would include both
		b.ReportMetric(took.Seconds(), "seconds")
		b.ReportMetric(took.Seconds()/baseline.Seconds(), "x-one-cluster")
		b.ReportMetric(many.check("HEAD~2").Seconds()/one.check("HEAD~2").Seconds(), "x-one-cluster-if-all-change")
	}
}

type checkedRepository struct {
	*testing.B

	dir string
}

// newCheckedRepository has three commits: the second changes a variable of every add-on, and the third one chart.
func newCheckedRepository(b *testing.B, clusters int) checkedRepository {
	const template = `apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  replicas: {{ .Values.replicas }}
  template: {spec: {containers: [{name: app, image: "app:%d", args: [{{ .Values.host }}]}]}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {host: {{ .Values.host }}}
`

	var entries strings.Builder
	for i := range clusters {
		_, _ = fmt.Fprintf(&entries, "  - {name: c%d, variables: {domain: c%[1]d.example}}\n", i)
	}

	files := map[string]string{"clusters.yaml": "defaults: {replicas: 1}\nclusters:\n" + entries.String()}

	for i := range 100 {
		files[fmt.Sprintf("charts/a%d/Chart.yaml", i)] = "{apiVersion: v2, name: app, version: 1.0.0}"
		files[fmt.Sprintf("charts/a%d/templates/all.yaml", i)] = fmt.Sprintf(template, 1)
		files[fmt.Sprintf("addons/a%d.yaml", i)] = fmt.Sprintf("name: a%d\nnamespace: a%[1]d\nclusters: all\ngit: {path: charts/a%[1]d}\n", i) +
			"values: {host: 'app.${{ cluster.domain }}', replicas: '${{ cluster.replicas }}'}\n"
	}

	repo := testutil.NewGitRepo(b, files)
	repo.Push("Scale", map[string]string{"clusters.yaml": "defaults: {replicas: 2}\nclusters:\n" + entries.String()})
	repo.Push("Upgrade", map[string]string{"charts/a7/templates/all.yaml": fmt.Sprintf(template, 2)})

	return checkedRepository{B: b, dir: repo.Git("rev-parse", "--show-toplevel")}
}

func (r checkedRepository) check(against string) time.Duration {
	cmd := exec.CommandContext(r.Context(), fairlead(r), "addon", "check", "addons", "--against", against)
	cmd.Dir = r.dir
	started := time.Now()

	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "image: app:2") {
		r.Fatalf("addon check: %v\n%.2000s", err, out)
	}

	return time.Since(started)
}
