package importer_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func releaseWithChart(chart string) string {
	return archived("shop.yaml", "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: shop, namespace: web}\nspec: {"+chart+"}")
}

// The fields are those of helm-controller 1.7.
func TestInlineOCIRepositoryIsImportedLikeAReferencedOne(t *testing.T) {
	const tag = "ref: {tag: 1.4.0}, "
	for fields, want := range map[string]string{
		tag + "interval: 1m, timeout: 1m, suspend: true, layerSelector: {operation: copy}":               "version: 1.4.0",
		tag + "insecure: true, certSecretRef: {name: a}, proxySecretRef: {name: a}":                      "spec.certSecretRef of",
		tag + "provider: aws, serviceAccountName: a, verify: {provider: cosign}":                         "web-web-shop-token",
		"secretRef: {name: login}, ref: {semver: 1.x, digest: 'sha256:" + strings.Repeat("a", 64) + "'}": "web-login",
	} {
		spec := "spec: {url: 'oci://registry.example/charts/shop', " + fields + "}"
		source := archived("source.yaml", "apiVersion: source.toolkit.fluxcd.io/v1\nkind: OCIRepository\nmetadata: {name: web-shop, namespace: web}\n"+spec)
		referenced := checkOut(t, source+releaseWithChart("chartRef: {kind: OCIRepository, name: web-shop}")).imports("-f", ".", acceptLoss)
		inline := checkOut(t, releaseWithChart("chart: {kind: OCIRepository, "+spec+"}")).imports("-f", ".", acceptLoss)

		if diff := cmp.Diff(referenced, inline); diff != "" || !strings.Contains(inline, want) {
			t.Errorf("with %s, want %q in:\n%s\n(-referenced +inline):\n%s", fields, want, inline, diff)
		}
	}
}

func TestKindOfAChartTemplate(t *testing.T) {
	release := func(start string) string {
		return archived("web.yaml", strings.Replace(releaseText(""), "chart: {spec: {", "chart: {"+start, 1))
	}
	runCases(t, map[string]importCase{
		"the default":          {archive: release("kind: HelmChart, spec: {"), has: []string{"1 ready"}},
		"an unknown kind":      {archive: release("kind: Bucket, spec: {"), has: []string{"0 ready", "spec.chart.kind"}},
		"another kind's field": {archive: release("spec: {url: a, "), has: []string{"spec.chart.spec.url cannot be carried over"}},
		"fields without an equivalent": {
			archive: releaseWithChart("chart: {kind: OCIRepository, spec: {url: 'oci://a.example/b', ref: {semver: 1.x, semverFilter: rc}, ignore: a}}"),
			has:     []string{"spec.ref.semverFilter cannot be carried over", "spec.ignore cannot be carried over"},
		},
		"no spec": {archive: releaseWithChart("chart: {kind: OCIRepository}"), has: []string{"0 ready"}},
	})
}
