package importer_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var resumeAction = regexp.MustCompile(`annotate --overwrite \S+ (\w+)\.\S+ (\S+) \S*(?:requestedAt|set-refresh)|patch (\w+)\.\S+ (\S+) `)

// The order is that of flux reconcile --with-source: a repository, then the chart from it, then the app.
func TestParentResumesAfterItsSourcesAreFetched(t *testing.T) {
	object := func(kind, group, name, spec string) string {
		return fmt.Sprintf("---\n{apiVersion: %s/v1, kind: %s, metadata: {uid: a, namespace: flux, name: %s}, spec: {%s}}\n", group, kind, name, spec)
	}
	const source = "source.toolkit.fluxcd.io"
	folder := func(from string) string {
		return object("Kustomization", "kustomize.toolkit.fluxcd.io", "root", "sourceRef: "+from)
	}
	release := func(spec string) string { return object("HelmRelease", "helm.toolkit.fluxcd.io", "root", spec) }
	for name, c := range map[string]struct{ prefix, objects, want string }{
		"git": {"kustomize.toolkit.fluxcd.io", folder("{kind: GitRepository, name: git}"), "gitrepositories git, kustomizations root"},
		"an included repository": {
			"kustomize.toolkit.fluxcd.io", folder("{kind: GitRepository, name: git}") + object("GitRepository", source, "git", "include: [{repository: {name: base}}]"),
			"gitrepositories base, gitrepositories git, kustomizations root",
		},
		"a generated artifact": {
			"kustomize.toolkit.fluxcd.io", folder("{kind: ExternalArtifact, name: apps}") +
				object("ArtifactGenerator", "source.extensions.fluxcd.io", "split", "sources: [{kind: Bucket, name: files}], artifacts: [{name: apps}]"),
			"buckets files, artifactgenerators split, kustomizations root",
		},
		"a chart repository": {
			"helm.toolkit.fluxcd.io", release("chart: {spec: {chart: apps, sourceRef: {kind: HelmRepository, name: charts}}}"),
			"helmrepositories charts, helmcharts flux-root, helmreleases root",
		},
		"a registry, which handles no requests": {
			"helm.toolkit.fluxcd.io",
			release("chart: {spec: {chart: apps, sourceRef: {kind: HelmRepository, name: charts}}}") + object("HelmRepository", source, "charts", "type: oci"),
			"helmcharts flux-root, helmreleases root",
		},
		"a chart reference": {"helm.toolkit.fluxcd.io", release("chartRef: {kind: OCIRepository, name: apps}"), "ocirepositories apps, helmreleases root"},
		"an inline OCIRepository": {
			"helm.toolkit.fluxcd.io", release("chart: {kind: OCIRepository, spec: {url: 'oci://registry.example/apps'}}"),
			"ocirepositories flux-root, helmreleases root",
		},
		"an input provider": {
			"resourceset.fluxcd.controlplane.io", object("ResourceSet", "fluxcd.controlplane.io", "root", "inputsFrom: [{name: branches}]"),
			"resourcesetinputproviders branches, resourcesets root",
		},
	} {
		t.Run(name, func(t *testing.T) {
			marks := fmt.Sprintf("labels: {%[1]s/name: root, %[1]s/namespace: flux}", c.prefix)
			out := importSaved(t, c.objects+liveApp("web", marks)+liveApp("db", marks), "web")
			_, step, _ := strings.Cut(out, "# Resume")
			var got []string
			for _, m := range resumeAction.FindAllStringSubmatch(step, -1) {
				got = append(got, m[1]+m[3]+" "+m[2]+m[4])
			}
			if diff := cmp.Diff(c.want, strings.Join(got, ", ")); diff != "" {
				t.Errorf("the Resume step (-want +got):\n%s\n%s", diff, out)
			}
		})
	}
}
