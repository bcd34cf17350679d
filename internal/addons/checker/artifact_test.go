package checker_test

import (
	"fmt"
	"testing"

	"example.com/fairlead/internal/addons/charts/registrytest"
	"example.com/fairlead/internal/addons/render/rendertest"
)

func TestTheCheckPredictsTheVerdictOnAnArtifact(t *testing.T) {
	t.Parallel()

	r := registrytest.Serve(t)

	for tag, host := range map[string]string{"1.0.0": "web", "1.1.0": "shop"} {
		files := map[string]string{"web.yaml": configMap("web", "{host: '"+host+".${domain}'}")}
		r.Push(t, tag, registrytest.Layer{MediaType: "application/tar+gzip", Data: rendertest.Pack(t, ".", files)})
	}

	define := func(fields, more string) map[string]string {
		return map[string]string{"addons/web.yaml": fmt.Sprintf(`name: web
namespace: web
clusters: all
oci: {repo: %q, %s}
substitute: {values: {domain: "${{ cluster.domain }}"}}
%s`, r.Repo, fields, more)}
	}
	change := func(files map[string]string, want string) scenario {
		return scenario{base: define("tag: 1.0.0", ""), files: files, want: want}
	}

	runScenarios(t, map[string]scenario{
		"a new tag": change(define("tag: 1.1.0", ""), stagingGoes+"prod-eu, prod-us"+soaks),
		"a range":   change(define("semver: 1.x", ""), stagingGoes+"prod-eu, prod-us: cannot tell: its artifact's version is a range\n"),
		"a tag for one cluster": change(define("tag: 1.0.0", "overrides: [{clusters: [prod-us], oci: {tag: 1.1.0}}]"),
			"staging, prod-eu"+nothingNew+"prod-us: needs approval: staging has not run this cluster's value of ConfigMap/web data.host, nor the same edits with the same effect\n"),
	})
}
