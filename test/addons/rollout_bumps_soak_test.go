//go:build soak

package addons_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Masterminds/semver/v3"
	"helm.sh/helm/v3/pkg/chart/loader"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// ownValues has the values in which the clusters differ, for each chart that TestSoakChartBumpsNeedNoApproval accepts.
// SHARED changes with each version, and BUDGET gives only production a PodDisruptionBudget.
// The clusters have no node for a DaemonSet, and no server for a webhook.
var ownValues = map[string]string{
	"parts":          "{registry: CLUSTER.example, own: CLUSTER, value: SHARED}",
	"podinfo":        "{ui: {message: CLUSTER}, podAnnotations: {shared: SHARED}, replicaCount: 2, podDisruptionBudget: BUDGET}",
	"metrics-server": "{apiService: {create: false}, podLabels: {cluster: CLUSTER}, podAnnotations: {shared: SHARED}, podDisruptionBudget: BUDGET}",
	"traefik": `{
  service: {spec: {type: ClusterIP}}, deployment: {podAnnotations: {shared: SHARED}, podLabels: {cluster: CLUSTER}},
  podDisruptionBudget: BUDGET}`,
	"grafana": `{
  ingress: {enabled: true, hosts: [grafana.CLUSTER.example]}, env: {CLUSTER_NAME: CLUSTER},
  sidecar: {dashboards: {enabled: true}, datasources: {enabled: true}},
  grafana.ini: {server: {root_url: "https://grafana.CLUSTER.example"}, smtp: {enabled: true}, auth.ldap: {enabled: false}}}`,
	"kube-prometheus-stack": `{
  grafana: {enabled: false}, nodeExporter: {enabled: false}, prometheusOperator: {admissionWebhooks: {failurePolicy: Ignore}},
  prometheus: {prometheusSpec: {externalLabels: {cluster: CLUSTER}, externalUrl: "https://prometheus.CLUSTER.example"}},
  alertmanager: {config: {receivers: [{name: "null"}, {name: CLUSTER}]}}}`,
}

// TestSoakChartBumpsNeedNoApproval bumps each chart through its versions in both clusters' definitions, as Renovate does.
// Production sets approveUntested, and no plan is approved. $CHART_VERSIONS is a folder of chart archives.
func TestSoakChartBumpsNeedNoApproval(t *testing.T) {
	parallelUnlessLong(t)

	p := newPipeline(t, time.Second, time.Minute, "24h")
	url, versions := serveVersions(t)

	for _, chart := range slices.Sorted(maps.Keys(versions)) {
		t.Run(chart, func(t *testing.T) {
			budget := "{enabled: true, maxUnavailable: 1}"
			if chart == "podinfo" {
				budget = "{maxUnavailable: 1}"
			}

			definitions := func(version string) map[string]string {
				definition := fmt.Sprintf("name: %[1]s\nnamespace: CLUSTER\ncreateNamespace: true\nhelm: {repo: %[2]q, chart: %[1]s, version: %[3]s}\nvalues: %[4]s\n",
					chart, url, version, ownValues[chart])
				definition = strings.ReplaceAll(definition, "SHARED", "v"+version)

				return map[string]string{
					"staging/app.yaml":    strings.NewReplacer("CLUSTER", "staging", "BUDGET", "{}").Replace(definition),
					"production/app.yaml": strings.NewReplacer("CLUSTER", "production", "BUDGET", budget).Replace(definition),
				}
			}
			c := p.install(t, chart, definitions(versions[chart][0]))

			for _, version := range versions[chart][1:] {
				c.git.Push("Update "+chart, definitions(version))
				c.production.awaitAddon(chart, "runs "+version, func(s *addons.AddonStatus) bool {
					if s.Hold != nil && s.Hold.Cause != "" {
						t.Fatalf("%s needs a person: %s", version, s.Hold.Message)
					}
					return s.Ready() && s.Revision == chart+"-"+version
				})
				t.Log("production runs", version)
			}
		})
	}
}

// serveVersions serves the archives in $CHART_VERSIONS, or else three versions of a small chart. It returns each chart's
// versions, oldest first.
func serveVersions(t *testing.T) (url string, versions map[string][]string) {
	dir := os.Getenv("CHART_VERSIONS")
	if dir == "" {
		return serveParts(t, 2), map[string][]string{"parts": {"1.0.0", "1.0.1", "1.0.2"}}
	}

	must := env{T: t}.must
	served := t.TempDir()
	must(os.CopyFS(served, os.DirFS(dir)))

	archives, err := filepath.Glob(filepath.Join(served, "*.tgz"))
	must(err)

	versions = map[string][]string{}
	for _, archive := range archives {
		chart, err := loader.Load(archive)
		must(err)
		versions[chart.Name()] = append(versions[chart.Name()], chart.Metadata.Version)
	}

	index := "apiVersion: v1\nentries:\n"
	for chart, all := range versions {
		slices.SortFunc(all, func(a, b string) int { return semver.MustParse(a).Compare(semver.MustParse(b)) })

		index += "  " + chart + ":\n"
		for _, version := range all {
			index += fmt.Sprintf("    - {name: %[1]s, version: %[2]s, urls: [%[1]s-%[2]s.tgz]}\n", chart, version)
		}
	}
	must(os.WriteFile(filepath.Join(served, "index.yaml"), []byte(index), 0o600))

	server := httptest.NewServer(http.FileServer(http.Dir(served)))
	t.Cleanup(server.Close)

	return server.URL, versions
}
