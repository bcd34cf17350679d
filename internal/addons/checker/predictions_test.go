package checker_test

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/checker"
)

const (
	stagingGoes = "staging: goes at once: it follows no cluster\n"
	soaks       = ": goes after the soak: it soaks in staging\n"
	nothingNew  = ": goes at once: the change renders nothing new\n"
)

// predictionsOf returns the lines about the add-on web, without its name.
func predictionsOf(output string) (lines string) {
	for _, match := range regexp.MustCompile(`(?m)^web in (.*\n)`).FindAllStringSubmatch(output, -1) {
		lines += match[1]
	}

	return lines
}

// A scenario changes the add-on web from one definition to another.
type scenario struct {
	before, after string
	// base and files are other files of the first commit and of the second.
	base, files map[string]string
	check       checker.Check
	want        string
}

func runScenarios(t *testing.T, all map[string]scenario) {
	t.Helper()

	for name, test := range all {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			base := map[string]string{
				"addons/web.yaml":         sharedChart("web", "all", test.before),
				"chart/values.yaml":       "name: web",
				"next/values.yaml":        "name: web",
				"next/Chart.yaml":         "{apiVersion: v2, name: chart, version: 2.0.0}",
				"next/templates/all.yaml": configMap("web", "{{ toJson (set .Values `new` `field`) }}"),
			}
			maps.Copy(base, test.base)
			repo := clusterRepository(t, base)

			files := map[string]string{"addons/web.yaml": sharedChart("web", "all", cmp.Or(test.after, test.before))}
			maps.Copy(files, test.files)
			repo.Push("Change", files)

			test.check.Against = "HEAD~1"

			got, _ := checkWith(t, repo, test.check)
			if diff := gocmp.Diff(test.want, predictionsOf(got)); diff != "" {
				t.Errorf("(-want +got):\n%s\n%s", diff, got)
			}
		})
	}
}

func TestTheCheckPredictsTheVerdict(t *testing.T) {
	t.Parallel()

	const (
		host    = "values: {host: 'web.${{ cluster.domain }}'}"
		ownSize = "\noverrides: [{clusters: [prod-us], values: {size: 9}}]"
		upgrade = "overrides: [{clusters: all, git: {path: next}}%s]"
		pin     = ", {clusters: [%s], git: {path: chart}}"
	)

	pinned := func(cluster string) string { return fmt.Sprintf(upgrade, fmt.Sprintf(pin, cluster)) }
	waves := checker.Check{Follow: []string{"prod-us=staging", "prod-us=prod-eu"}}

	runScenarios(t, map[string]scenario{
		"a placeholder":          {after: host, want: stagingGoes + "prod-eu, prod-us" + soaks},
		"beside an old override": {before: ownSize, after: host + ownSize, want: stagingGoes + "prod-eu, prod-us" + soaks},
		"a setting":              {after: "test: true", want: "staging, prod-eu, prod-us" + nothingNew},
		"the guide's pin":        {after: pinned("prod-us"), check: waves, want: stagingGoes + "prod-eu" + soaks + "prod-us" + nothingNew},
		"the removal of the pin": {
			before: pinned("prod-us"), after: fmt.Sprintf(upgrade, ""),
			want: "staging, prod-eu" + nothingNew + "prod-us: goes at once: it has already soaked in staging, if that was an upgrade from this cluster's chart, and no value was changed only there since\n",
		},
		"a pin of a followed cluster": {
			after: pinned("prod-eu"), check: waves,
			want: stagingGoes + "prod-eu" + nothingNew + "prod-us: needs approval: prod-eu has not run this version of the chart yet\n",
		},
		"an edit that changes nothing in staging": {
			before: "values: {size: 1}\noverrides: [{clusters: [staging], values: {size: 0}}]",
			after:  "values: {size: 2}\noverrides: [{clusters: [staging], values: {size: 0}}]",
			want:   "staging" + nothingNew + "prod-eu, prod-us: needs approval: not tested in staging, because only this cluster has it: ConfigMap/web data.size\n",
		},
		"a followed cluster that needs approval": {
			after: "overrides: [{clusters: [{env: prod}], values: {size: 9}}]", check: checker.Check{Follow: []string{"prod-us=prod-eu"}},
			want: "staging" + nothingNew + "prod-eu: needs approval: not tested in staging, because only this cluster has it: ConfigMap/web data.size\n" +
				"prod-us: needs approval: prod-eu has not run this change, and waits for an approval itself\n",
		},
		"the first cluster follows another": {
			after: host, check: checker.Check{Follow: []string{"staging=prod-eu", "prod-us="}},
			want: "staging: goes after the soak: it soaks in prod-eu\nprod-eu, prod-us: goes at once: it follows no cluster\n",
		},
		"one cluster": {after: host, check: checker.Check{Clusters: []string{"prod-us"}}, want: "prod-us" + soaks},
		"an install with an override": {
			base: map[string]string{"addons/web.yaml": sharedChart("web", "[]", "")}, after: host + ownSize,
			want: stagingGoes + "prod-eu" + soaks + "prod-us: needs approval: not tested in staging, because only this cluster has it: ConfigMap/web data.host, ConfigMap/web data.size\n",
		},
		"a removal": {
			base: map[string]string{"addons/other.yaml": sharedChart("other", "all", "")}, files: map[string]string{"addons/web.yaml": ""},
			want: "staging: goes at once: as an uninstall, it follows no cluster\nprod-eu, prod-us: goes after the soak: as an uninstall, it soaks in staging\n",
		},
		"a removal from one cluster": {
			after: "exceptClusters: [prod-us]",
			want:  "staging, prod-eu" + nothingNew + "prod-us: needs approval: as an uninstall, not tested in staging, which retains web\n",
		},
		"random values are retained": {
			base:   map[string]string{"chart/templates/random.yaml": configMap("random", "{id: '{{ randAlphaNum 20 }}'}")},
			before: "values: {size: 1}", after: "values: {size: 1}" + ownSize,
			want: "staging, prod-eu" + nothingNew + "prod-us: needs approval: not tested in staging, because only this cluster has it: ConfigMap/web data.size\n",
		},
	})
}

func TestThePredictionFollowsASuppliedConfigMap(t *testing.T) {
	t.Parallel()

	const reads = "valuesFrom: [{configMapRef: {name: settings, key: host}, targetPath: host}]"

	settings := func(more string) map[string]string {
		return map[string]string{
			"settings/all.yaml":    configMap("settings", "{host: '${HOST}'}"),
			"addons/settings.yaml": definition("settings", "clusters: all\n"+more),
		}
	}
	base := settings("substitute: {values: {HOST: 'a.${{ cluster.domain }}'}}")

	runScenarios(t, map[string]scenario{
		"a shared edit": {
			before: reads, base: base, files: settings("substitute: {values: {HOST: 'b.${{ cluster.domain }}'}}"),
			want: stagingGoes + "prod-eu, prod-us" + soaks,
		},
		"a supplier that needs approval": {
			before: reads, base: base, files: settings("substitute: {values: {HOST: 'b.${{ cluster.domain }}'}}\noverrides: [{clusters: [prod-us], manualSync: true}]"),
			want: stagingGoes + "prod-eu" + soaks + "prod-us: needs approval: the change of the add-on settings comes first\n",
		},
		"a followed cluster that may run a part of the change": {
			before: reads, after: reads + "\nvalues: {size: 2}", check: checker.Check{Clusters: []string{"prod-us"}, Follow: []string{"prod-us=prod-eu"}},
			base: base, files: settings("substitute: {values: {HOST: 'a.${{ cluster.domain }}'}}\noverrides: [{clusters: [prod-eu], substitute: {values: {HOST: own}}}]"),
			want: "prod-us: cannot tell: it depends on what a person does in prod-eu, where the change of the add-on settings comes first\n",
		},
	})
}

func TestAChangeThatWaitsForAnotherReasonDoesNotGo(t *testing.T) {
	t.Parallel()

	const size = "values: {size: 2}\n"

	onlyProdUS := checker.Check{Clusters: []string{"prod-us"}}
	folder := "overrides: [{clusters: all, git: {path: folder}}]\nprune: true\nsubstitute: {values: {A: b}}"

	var many string
	for i := range 12 {
		many += configMap(fmt.Sprint("c", i), "{}") + "\n---\n"
	}

	runScenarios(t, map[string]scenario{
		"manualSync": {
			after: size + "overrides: [{clusters: [staging, prod-us], manualSync: true}]",
			want:  "staging, prod-us: needs approval: it has manualSync\nprod-eu: waits: staging has not accepted this change\n",
		},
		"a suspension": {after: size + "suspend: true", check: onlyProdUS, want: "prod-us: waits: it is suspended\n"},
		"an undefined variable": {
			before: folder, base: map[string]string{"folder/a.yaml": configMap("a", "{}")}, files: map[string]string{"folder/a.yaml": configMap("a", "{a: 'x${B}'}")},
			check: onlyProdUS, want: "prod-us: needs approval: its plan has the finding UndefinedVariable; see the warnings\n",
		},
		"a patch that matches nothing": {
			after: "patches: [{patch: '{apiVersion: v1, kind: ConfigMap, metadata: {name: typo}, data: {a: b}}'}]\n" + size,
			check: onlyProdUS, want: "prod-us: needs approval: its plan has the finding UnmatchedPatch; see the warnings\n",
		},
		"an immutable field": {
			before: folder, base: map[string]string{"folder/a.yaml": configMap("a", "{a: b}, immutable: true")},
			files: map[string]string{"folder/a.yaml": configMap("a", "{a: c}, immutable: true")},
			check: onlyProdUS, want: "prod-us: waits: an immutable field of ConfigMap shop/a blocks the sync\n",
		},
		"a mass deletion": {
			before: folder, base: map[string]string{"folder/a.yaml": many}, files: map[string]string{"folder/a.yaml": configMap("c0", "{}")},
			check: onlyProdUS, want: "prod-us: needs approval: a sync would delete 11 of 12 objects: approve the plan if this is intended, or fix the source\n",
		},
	})
}

func TestTheCheckSaysWhichFactItLacks(t *testing.T) {
	t.Parallel()

	const size = "values: {size: 2}\n"

	unknown := func(reason string) string { return stagingGoes + "prod-eu, prod-us: cannot tell: " + reason + "\n" }

	runScenarios(t, map[string]scenario{
		"a Secret":            {after: size + "valuesFrom: [{secretRef: {name: login}}]", want: unknown("it reads Secret login")},
		"a ConfigMap":         {after: size + "valuesFrom: [{configMapRef: {name: local}}]", want: unknown("it reads ConfigMap local, which no add-on supplies")},
		"a Secret in staging": {after: size + "overrides: [{clusters: [staging], valuesFrom: [{secretRef: {name: login}}]}]", want: unknown("in staging, it reads Secret login")},
		"a base that fails":   {before: "valuesFiles: [missing.yaml]", after: size, want: unknown("it fails in HEAD~1")},
		"retained objects":    {after: size + "prune: true", want: unknown("turning on prune needs approval if it deletes objects that the cluster has retained")},
		"a failure":           {after: "valuesFiles: [missing.yaml]", want: "staging, prod-eu, prod-us: cannot tell: it fails in the working copy\n"},
		"staging's history": {
			before: size + "overrides: [{clusters: [prod-us], values: {size: 9}}]", after: size,
			want: "staging, prod-eu" + nothingNew + "prod-us: cannot tell: it depends on how staging got the same values before this change\n",
		},
	})
}

func TestAnInvalidFollowIsRefused(t *testing.T) {
	t.Parallel()

	repo := clusterRepository(t, map[string]string{"addons/web.yaml": sharedChart("web", "all", "")})

	for entries, want := range map[string]string{
		"prod-eu":         "--follow prod-eu: name both clusters, as in prod=staging",
		"prod=staging":    `--follow prod=staging: clusters.yaml has no cluster named "prod"`,
		"prod-eu=stagin":  `--follow prod-eu=stagin: clusters.yaml has no cluster named "stagin"`,
		"prod-eu=prod-eu": "--follow prod-eu=prod-eu: prod-eu would follow itself",
		"prod-eu=prod-us prod-us=staging,prod-eu": "--follow prod-us=staging,prod-eu: prod-us would follow itself",
	} {
		if got, _ := checkWith(t, repo, checker.Check{Against: "HEAD", Follow: strings.Fields(entries)}); got != want {
			t.Errorf("with %s: got %q, want %q", entries, got, want)
		}
	}
}

func TestThePredictionsInACommentAreBounded(t *testing.T) {
	t.Parallel()

	clusters := "clusters:\n"
	for i := range 24 {
		clusters += fmt.Sprintf("  - {name: c%d}\n", i)
	}

	// Each cluster gets a field of its own, and so a reason of its own.
	repo := clusterRepository(t, map[string]string{"addons/web.yaml": sharedChart("web", "all", "")})
	repo.Push("Add clusters", map[string]string{"clusters.yaml": clusters})
	repo.Push("Edit", map[string]string{"addons/web.yaml": sharedChart("web", "all", "valuesFrom: [{secretRef: {name: '${{ cluster.name }}'}}]")})

	got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1", Markdown: true, Follow: []string{"c2=c1"}})
	wantAll(t, got, "web in c9: cannot tell: it reads Secret c9\n", "unless --follow says otherwise: c2=c1.\n",
		"web in c10, c11, c12, c13, c14, c15, c16, c17, c18, c19 and 4 more: cannot tell: for the reasons, name these with --cluster\n")
}
