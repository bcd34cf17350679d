package checker_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

const threeClusters = `clusters:
  - {name: staging, variables: {env: staging, domain: s.example}}
  - {name: prod-eu, variables: {env: prod, domain: eu.example}}
  - {name: prod-us, variables: {env: prod, domain: us.example}}
`

// sharedChart defines an add-on for the selected clusters, from the chart that clusterRepository has.
func sharedChart(name, selector, more string) string {
	return fmt.Sprintf("name: %s\nnamespace: shop\ngit: {path: chart}\nclusters: %s\n%s\n", name, selector, more)
}

func clusterRepository(t *testing.T, files map[string]string) *testutil.GitRepo {
	files["clusters.yaml"] = threeClusters
	files["chart/Chart.yaml"] = "{apiVersion: v2, name: chart, version: 1.0.0}"
	files["chart/templates/all.yaml"] = configMap("'{{ .Release.Name }}'", "{{ toJson .Values }}")

	return testutil.NewGitRepo(t, files)
}

// counter counts the renders of each release.
type counter map[string]int

func (c counter) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	c[req.Release]++
	return rendertest.InProcess{}.Chart(ctx, archive, req)
}

func checkWith(t *testing.T, repo *testutil.GitRepo, c checker.Check) (string, counter) {
	renders := counter{}
	c.Repo = repo.Git("rev-parse", "--show-toplevel")
	c.Dir = filepath.Join(c.Repo, "addons")
	c.Renderer = &source.Offline{Git: &git.Reader{Dir: t.TempDir()}, Charts: &charts.Fetcher{Dir: t.TempDir()}, Renderer: renders}

	var out strings.Builder

	err := c.Run(t.Context(), &out)

	return strings.ReplaceAll(fmt.Sprint(out.String(), err), c.Repo+"/", ""), renders
}

func wantAll(t *testing.T, got string, texts ...string) {
	t.Helper()

	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("the output lacks %q:\n%s", want, got)
		}
	}
}

func TestAChangeIsShownByCluster(t *testing.T) {
	const host = "host: '${{ cluster.domain }}'"

	repo := clusterRepository(t, map[string]string{
		"addons/web.yaml":  sharedChart("web", "all", "values: {"+host+", size: 1}"),
		"addons/idle.yaml": sharedChart("idle", "all", "values: {"+host+"}"),
		"addons/logs.yaml": sharedChart("logs", "[staging]", "values: {size: 1}"),
	})
	repo.Push("Change", map[string]string{
		"clusters.yaml":    threeClusters + "  - {name: prod-ap, variables: {env: prod, domain: ap.example}}\n",
		"addons/web.yaml":  sharedChart("web", "all", "values: {"+host+", size: 2}\noverrides: [{clusters: [prod-us], values: {size: 1}}]"),
		"addons/logs.yaml": sharedChart("logs", "[{env: prod}]", "values: {size: 1}"),
	})

	got, renders := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	if diff := cmp.Diff(`ADD-ON  RESULT                            CLUSTERS
logs    removed                           staging
logs    installed                         prod-eu, prod-us
web     changed                           staging, prod-eu
web     unchanged because of an override  prod-us
new cluster prod-ap gets idle, logs, web

idle in staging, prod-eu, prod-us: goes at once: the change renders nothing new
idle in prod-ap: goes at once: it has already soaked in staging
logs in staging: goes at once: as an uninstall, it follows no cluster
logs in prod-eu, prod-us, prod-ap: needs approval: staging does not define logs
web in staging: goes at once: it follows no cluster
web in prod-eu, prod-ap: goes after the soak: it soaks in staging
web in prod-us: goes at once: the change renders nothing new
This assumes that each cluster runs HEAD~1 with the default settings, and that every soak passes.
Each cluster follows the first in the clusters file, unless --follow says otherwise.

ok       addons/idle.yaml: 1 object [staging, prod-ap]
ok       addons/web.yaml: 1 object [staging, prod-eu, prod-ap]
ok       addons/logs.yaml: 1 object [prod-eu, prod-us, prod-ap]

=== logs in staging: removed; its objects keep running unless the commit has the trailer Fairlead-Uninstall
with the trailer:
delete  ConfigMap shop/logs

=== logs in prod-eu, prod-us: added
--- ConfigMap shop/logs
+++ ConfigMap shop/logs
@@ -0,0 +1,6 @@
+apiVersion: v1
+data:
+  size: 1
+kind: ConfigMap
+metadata:
+  name: logs

=== web in staging, prod-eu: changed
--- ConfigMap shop/web
+++ ConfigMap shop/web
@@ -1,7 +1,7 @@
 apiVersion: v1
 data:
   host: s.example
-  size: 1
+  size: 2
 kind: ConfigMap
 metadata:
   name: web

add-ons that differ from HEAD~1: 2
<nil>`, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	// One more render of a changed add-on finds its random values.
	if diff := cmp.Diff(counter{"idle": 2, "logs": 2, "web": 6}, renders); diff != "" {
		t.Errorf("renders (-want +got):\n%s", diff)
	}
}

func TestTheTableNamesALostSetting(t *testing.T) {
	repo := clusterRepository(t, map[string]string{"addons/db.yaml": sharedChart("db", "all", "overrides: [{clusters: [{env: prod}], manualSync: true}]")})
	repo.Push("Misspell", map[string]string{"clusters.yaml": strings.Replace(threeClusters, "prod, domain: us", "production, domain: us", 1)})

	got, renders := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	wantAll(t, got, "db      changed (manualSync)  prod-us\n", "=== db in prod-us: changed\nsetting manualSync: true -> unset\n", "<nil>")

	if diff := cmp.Diff(counter{"db": 2}, renders); diff != "" {
		t.Errorf("renders (-want +got):\n%s", diff)
	}
}

func TestAChangeForOneClusterIsFound(t *testing.T) {
	settings := func(size int) string { return configMap("settings", fmt.Sprintf("{values.yaml: 'size: %d'}", size)) }
	kubeVersion := "{{ if .Values.kube }}" + configMap("kube", "{version: '{{ .Capabilities.KubeVersion }}'}") + "{{ end }}"

	for name, change := range map[string]map[string]string{
		"a variable":    {"clusters.yaml": strings.Replace(threeClusters, "us.example", "usa.example", 1)},
		"a values file": {"values/prod-us.yaml": "own: 2"},
		"a ConfigMap":   {"settings/prod-us/all.yaml": settings(2)},
		"a capability":  {"clusters.yaml": strings.Replace(threeClusters, "name: prod-us", "name: prod-us, kubeVersion: '1.30'", 1)},
	} {
		files := map[string]string{
			"chart/templates/kube.yaml": kubeVersion,
			"addons/settings.yaml":      "{name: settings, namespace: shop, clusters: all, git: {path: 'settings/${{ cluster.name }}'}}",
			"addons/web.yaml": sharedChart("web", "all", "values: {host: '${{ cluster.domain }}', kube: true}\nvaluesFiles: ['values/${{ cluster.name }}.yaml']\n"+
				"valuesFrom: [{configMapRef: {name: settings}}]"),
		}
		for _, cluster := range []string{"staging", "prod-eu", "prod-us"} {
			files["values/"+cluster+".yaml"] = "own: 1"
			files["settings/"+cluster+"/all.yaml"] = settings(1)
		}

		repo := clusterRepository(t, files)
		repo.Push(name, change)
		got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
		wantAll(t, got, "=== web in prod-us: changed\n", "<nil>")
	}
}

// TestAnotherClustersRenderHidesNothing has unchanged add-ons whose objects are named after each cluster's variable.
func TestAnotherClustersRenderHidesNothing(t *testing.T) {
	named := func(name, object, more string) string {
		return fmt.Sprintf("{name: %s, namespace: shop, clusters: all, git: {path: named}, substitute: {values: {NAME: '%s'}}%s}", name, object, more)
	}
	repo := clusterRepository(t, map[string]string{
		"named/all.yaml":       configMap("'${NAME}'", "{values.yaml: 'size: 1'}"),
		"addons/settings.yaml": named("settings", "set-${{ cluster.env }}", ""),
		"addons/web.yaml":      sharedChart("web", "all", ""),
		"addons/old.yaml":      named("old", "old", ", prune: true, overrides: [{clusters: [prod-us], substitute: {values: {NAME: idle-staging}}}]"),
		"addons/idle.yaml":     named("idle", "idle-${{ cluster.env }}", ""),
	})

	repo.Push("Rename", map[string]string{"addons/old.yaml": named("old", "old", ", prune: true")})
	got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	wantAll(t, got, "=== old in prod-us: changed\ndelete  ConfigMap shop/idle-staging\n")

	repo.Push("Read", map[string]string{"addons/web.yaml": sharedChart("web", "all", "valuesFrom: [{configMapRef: {name: 'set-${{ cluster.env }}'}}]")})
	got, _ = checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	_, prod, _ := strings.Cut(got, "=== web in prod-eu, prod-us: changed\n")
	wantAll(t, got, "=== web in staging: changed\n")
	wantAll(t, prod, "+  size: 1\n")
}

func TestAFailureNamesItsClusters(t *testing.T) {
	repo := clusterRepository(t, map[string]string{
		"addons/db.yaml":    sharedChart("db", "[staging]", ""),
		"addons/web.yaml":   sharedChart("web", "all", "dependsOn: [{name: db}]"),
		"addons/zone.yaml":  sharedChart("zone", "all", "overrides: [{clusters: [prod-eu], title: '${{ cluster.zone }}'}]"),
		"addons/never.yaml": sharedChart("never", "[]", ""),
	})

	got, _ := checkWith(t, repo, checker.Check{})
	wantAll(t, got, "error    addons/web.yaml: it depends on db, which does not select this cluster [prod-eu, prod-us]\n",
		"error    addons/zone.yaml:5: cluster prod-eu has no variable zone", "warning  addons/never.yaml selects no cluster", "2 of 4 definitions failed")

	got, _ = checkWith(t, repo, checker.Check{Clusters: []string{"staging"}})
	wantAll(t, got, "ok       addons/web.yaml: 1 object [staging]\n", "<nil>")

	got, _ = checkWith(t, repo, checker.Check{Clusters: []string{"stagin"}})
	wantAll(t, got, `clusters.yaml has no cluster named "stagin"`)

	got, _ = checkWith(t, repo, checker.Check{ClustersFile: "elsewhere.yaml"})
	wantAll(t, got, "elsewhere.yaml: the file does not exist", "4 of 4 definitions failed")

	repo.Push("Break an entry", map[string]string{"clusters.yaml": threeClusters + "  - {name: lab, variables: {zone: no}}\n"})
	got, _ = checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	wantAll(t, got, "error    cluster lab is invalid", "clusters.yaml:5: YAML reads no as false", "4 of 4 definitions failed")
}

func TestALeftoverConsentDoesNotBlockRetiringItsCluster(t *testing.T) {
	for override, want := range map[string]string{
		"allowAdoptChanges: true":              "<nil>",
		"allowAdoptChanges: false":             "<nil>",
		"allowAdoptChanges: true, prune: true": `clusters.yaml has no cluster named "prod-us"`,
	} {
		repo := clusterRepository(t, map[string]string{"addons/web.yaml": sharedChart("web", "all", "adopt: true\noverrides: [{clusters: [prod-us], "+override+"}]")})
		repo.Push("Retire", map[string]string{"clusters.yaml": "clusters: [{name: staging}]"})

		got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
		wantAll(t, got, want)
	}
}

func TestAnOverrideThatDropsAnEntryFailsAndItsFixIsShown(t *testing.T) {
	define := func(lists string) string {
		return sharedChart("web", "all", "valuesFiles: [base.yaml]\noverrides: [{clusters: [prod-us], "+lists+"valuesFiles: [prod.yaml]}]")
	}
	repo := clusterRepository(t, map[string]string{"addons/web.yaml": define(""), "base.yaml": "auth: required", "prod.yaml": "size: 3"})

	for _, against := range []string{"", "HEAD"} {
		got, _ := checkWith(t, repo, checker.Check{Against: against})
		wantAll(t, got, `error    addons/web.yaml:6: in cluster prod-us, this override drops "base.yaml" (line 5)`, "1 of 1 definitions failed")
	}

	repo.Push("Append", map[string]string{"addons/web.yaml": define("lists: append, ")})
	got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	wantAll(t, got, "+  auth: required", "<nil>")
}

func TestTheCommentForManyClustersFits(t *testing.T) {
	var clusters strings.Builder
	for i := range 150 {
		_, _ = fmt.Fprintf(&clusters, "  - {name: cluster-%d}\n", i)
	}

	web := func(size int) string {
		return sharedChart("web", "all", fmt.Sprintf("values: {text: '${{ cluster.name }}%s%d'}", strings.Repeat("x", 500), size))
	}
	repo := clusterRepository(t, map[string]string{"addons/web.yaml": web(1)})
	repo.Push("Add clusters", map[string]string{"clusters.yaml": "clusters:\n" + clusters.String()})
	repo.Push("Change", map[string]string{"addons/web.yaml": web(2)})

	got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1", Markdown: true})
	wantAll(t, got, "Changed: 1.", "web     changed (cut)  all 150 clusters\n", "<summary><code>web</code> in cluster-", "Some output was cut")

	if len(got) > 65_536 {
		t.Errorf("the comment has %d bytes", len(got))
	}
}
