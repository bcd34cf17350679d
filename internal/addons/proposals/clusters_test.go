package proposals_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/request"
)

const (
	threeClusters = "clusters: [{name: eu}, {name: us}, {name: '1.10'}]"
	sharedWeb     = web + "clusters: all\n"
	consentOfEU   = "{clusters: [eu], allowAdoptChanges: true}"
)

// newClusterWorld returns the cluster eu, which commits to the branch.
func newClusterWorld(t *testing.T) *world {
	w := newWorld(t, forge{}, true)
	w.Push("List the clusters", map[string]string{"clusters.yaml": threeClusters})
	w.gitSync(func(g *addons.GitSync) { g.Spec = addons.GitSyncSpec{Repo: w.Remote, Cluster: "eu"} })

	return w
}

func (w *world) become(cluster string) {
	w.gitSync(func(g *addons.GitSync) { g.Spec.Cluster = cluster })
}

// define pushes a definition of web, and returns the commit.
func (w *world) define(text string) string {
	return w.Pull().Push("Define", map[string]string{"addons/web.yaml": text})
}

func (w *world) consent(value bool) request.Commit {
	w.t.Helper()

	done, err := w.Patch(w.t.Context(), editWeb, request.Flags{AllowAdoptChanges: &value})
	w.must(err)

	return done
}

func TestADefinitionWithoutClustersSaysWhatIsKnown(t *testing.T) {
	const unnamed = "the change reaches eu, and any other cluster that reads this add-on's file"

	w := newClusterWorld(t)

	for _, test := range []struct{ cluster, file, want string }{
		{"eu", threeClusters, "the change reaches eu, and may reach us, 1.10"},
		{"ap", threeClusters, "the change reaches ap, and may reach eu, us, 1.10"},
		{"eu", "clusters: [{name: us}, {name: us}, {name: '?'}]", "the change reaches eu, and may reach us"},
		{"eu", "clusters: [", unnamed},
		{"eu", "", unnamed},
		{"", threeClusters, ""},
	} {
		w.become(test.cluster)
		w.Push("Change the clusters", map[string]string{"clusters.yaml": test.file})

		d, err := w.Definition(t.Context(), "web")
		w.must(err)
		w.equal(d.PossibleReach.Summary(), test.want)

		install, err := w.InstallReach(t.Context(), "main")
		w.must(err)
		w.equal(install.Summary(), test.want)
	}
}

func TestOnlyOtherClustersNeedAConsent(t *testing.T) {
	for clustersFile, refused := range map[string]bool{threeClusters: true, "clusters: [": true, "clusters: [{name: eu}]": false, "": false} {
		w := newClusterWorld(t)
		w.Push("Change the clusters", map[string]string{"clusters.yaml": clustersFile, "README.md": "text"})

		_, installErr := w.Put(t.Context(), request.Edit{Name: "db", Who: "ann"}, "name: db\nnamespace: default\ngit: {path: v1}\n")
		_, removeErr := w.Remove(t.Context(), editWeb, true)

		for _, err := range []error{installErr, removeErr} {
			if errors.Is(err, request.ErrOtherClusters) != refused || !refused && err != nil {
				t.Errorf("with the clusters file %q, got %v, want a refusal: %t", clustersFile, err, refused)
			}
		}
	}
}

func TestAnEditDropsNoInheritedEntry(t *testing.T) {
	dropIn := func(cluster string) string {
		return sharedWeb + "dependsOn: [{name: db}]\noverrides: [{clusters: [" + cluster + "], dependsOn: [{name: dns}]}]\n"
	}

	w := newClusterWorld(t)
	current, err := w.Definition(t.Context(), "web")
	w.must(err)

	for _, cluster := range []string{"eu", "us"} {
		_, err = w.Put(t.Context(), request.Edit{Name: "web", Who: "ann", Version: current.Version}, dropIn(cluster))
		w.contains(fmt.Sprint(err), "in cluster "+cluster+", this override drops")
	}

	// An earlier drop must not block a suspension.
	w.define(dropIn("us"))
	_, err = w.Patch(t.Context(), editWeb, request.Flags{Suspend: new(true)})
	w.must(err)
}

func TestAnEditHasNoHealthCheckThatFailsToCompile(t *testing.T) {
	const broken = "healthChecks: [{apiVersion: v1, kind: ConfigMap, current: 'data.ready =='}]"

	w := newClusterWorld(t)
	current, err := w.Definition(t.Context(), "web")
	w.must(err)

	for text, want := range map[string]string{
		web + broken: "healthChecks[0].current",
		sharedWeb + "overrides: [{clusters: [us], " + broken + "}]": "in cluster us: healthChecks[0].current",
	} {
		_, err = w.Put(t.Context(), request.Edit{Name: "web", Who: "ann", Version: current.Version}, text)
		if !errors.Is(err, request.ErrInvalid) {
			t.Errorf("error = %v, want request.ErrInvalid for:\n%s", err, text)
		}

		w.contains(fmt.Sprint(err), want)
	}

	// An earlier mistake must not block a suspension.
	w.define(web + broken + "\n")
	_, err = w.Patch(t.Context(), editWeb, request.Flags{Suspend: new(true)})
	w.must(err)
}

func TestARollbackRestoresNoHealthCheckThatFailsToCompile(t *testing.T) {
	w := newClusterWorld(t)
	earlier := w.define(sharedWeb + "healthChecks: [{apiVersion: v1, kind: ConfigMap, current: 'data.ready =='}]\n")
	w.define(sharedWeb)

	_, err := w.Rollback(t.Context(), editWeb, earlier)
	if !errors.Is(err, request.ErrInvalid) {
		t.Fatalf("error = %v, want request.ErrInvalid", err)
	}

	w.contains(err.Error(), "healthChecks[0].current")
}

func TestAnInstallCanBeLimitedToThisCluster(t *testing.T) {
	const app = "name: app\nnamespace: default\ngit: {path: v1}\n"

	w := newClusterWorld(t)

	for _, test := range []struct{ cluster, text, want, refusal string }{
		{cluster: "eu", text: "# why\n" + app, want: "# why\n" + app + "clusters: [eu]\n"},
		{cluster: "1.10", text: app, want: app + "clusters: [\"1.10\"]\n"},
		{cluster: "eu", text: app + "clusters: [{name: eu}]\n", want: app + "clusters: [{name: eu}]\n"},
		{cluster: "eu", text: app + "title: '${{ cluster.name }}'\n", want: app + "title: '${{ cluster.name }}'\nclusters: [eu]\n"},
		{
			cluster: "eu", text: app + "title: '${{ env.A }} $${{ cluster.a }} ${{ cluster.a | b }}'\n",
			want: app + "title: '${{ env.A }} $$${{ cluster.a }} $${{ cluster.a | b }}'\nclusters: [eu]\n",
		},
		{cluster: "eu", text: app + `title: "$\x24{{ cluster.a }}"`, refusal: "add it to the file yourself"},
		{cluster: "eu", text: app + "clusters: all\n", refusal: "does not select eu alone"},
		{cluster: "eu", text: app + "clusters: [us]\n", refusal: "does not select eu alone"},
		{cluster: "eu", text: "{}", refusal: "invalid definition"},
		{cluster: "eu", text: "[", refusal: "invalid definition"},
		{cluster: "ap", text: app, refusal: `has no cluster named "ap"`},
		{cluster: "", text: app, refusal: "set the GitSync's spec.cluster"},
	} {
		w.become(test.cluster)

		done, err := w.Put(t.Context(), request.Edit{Name: "app", ThisCluster: true, DryRun: true}, test.text)
		if test.refusal != "" {
			w.contains(fmt.Sprint(err), test.refusal)
			continue
		}

		w.must(err)
		w.equal(done.YAML, test.want)
		w.equal(done.Reach.Summary(), "the change reaches "+test.cluster)
	}
}

func TestAConsentIsAnOverrideForThisCluster(t *testing.T) {
	const pin = "{clusters: [us], prune: true}"

	w := newClusterWorld(t)
	crlf := strings.NewReplacer("\n", "\r\n").Replace

	// @ marks where the override is added.
	for before, want := range map[string]string{
		sharedWeb + "# end":                      sharedWeb + "# end\noverrides:\n  - @\n",
		crlf(sharedWeb):                          crlf(sharedWeb + "overrides:\n  - @\n"),
		sharedWeb + "overrides: # none\n":        sharedWeb + "overrides: # none\n  - @\n",
		sharedWeb + "overrides: null\n":          sharedWeb + "overrides: [@]\n",
		sharedWeb + "overrides: []\n":            sharedWeb + "overrides: [@]\n",
		sharedWeb + "overrides: [" + pin + "]\n": sharedWeb + "overrides: [" + pin + ", @]\n",

		"overrides:\n- " + pin + " # pin\n\n# next\n" + sharedWeb:                     "overrides:\n- " + pin + " # pin\n- @\n\n# next\n" + sharedWeb,
		sharedWeb + "overrides:\n    - clusters: all\n      title: |+\n        a\n\n": sharedWeb + "overrides:\n    - clusters: all\n      title: |+\n        a\n\n    - @\n",
		"{name: web, namespace: default, git: {path: v1}, clusters: all}":             `{"overrides": [@] , name: web, namespace: default, git: {path: v1}, clusters: all}`,
	} {
		w.define(before)

		done := w.consent(true)
		w.equal(done.YAML, strings.Replace(want, "@", consentOfEU, 1))
		w.equal(done.Reach.Summary(), "the change reaches eu")
	}
}

func TestAConsentCanBeRepeatedAndWithdrawn(t *testing.T) {
	w := newClusterWorld(t)

	for _, shared := range []string{"", "allowAdoptChanges: true\n", "overrides:\n  - {clusters: [eu, us], allowAdoptChanges: true}\n"} {
		w.define(sharedWeb + shared)
		w.consent(true)
		w.equal(w.consent(true).Commit, "")

		for _, value := range []bool{false, true, false} {
			done := w.consent(value)
			w.equal(done.Reach.Summary(), "the change reaches eu")
			w.equal(strings.Count(done.YAML, "clusters: [eu]"), 1)
			w.contains(done.YAML, fmt.Sprintf("- {clusters: [eu], allowAdoptChanges: %t}\n", value))
		}
	}

	w.define(web + "clusters: [us]\n")
	_, err := w.Patch(t.Context(), editWeb, request.Flags{AllowAdoptChanges: new(true)})
	w.contains(fmt.Sprint(err), "does not select eu")
}

func TestARollbackRestoresNoConsent(t *testing.T) {
	const (
		given     = "overrides:\n  - " + consentOfEU + "\n"
		withdrawn = "overrides:\n  - {clusters: [eu], allowAdoptChanges: false}\n"
		byAll     = "allowAdoptChanges: true\n"
	)

	w := newClusterWorld(t)
	w.become("us")

	for _, test := range []struct{ earlier, current, want string }{
		{"", given, ""},
		{given, given, given},
		{given, "", withdrawn},
		{given, withdrawn, withdrawn},
		{byAll, given, "allowAdoptChanges: false\n"},
		{given, "broken: [", withdrawn},
		{byAll, "broken: [", byAll},
		{byAll, byAll + withdrawn, byAll + withdrawn},
	} {
		earlier := w.define(sharedWeb + test.earlier)
		w.define(sharedWeb + "prune: true\n" + test.current)

		done, err := w.Rollback(t.Context(), editWeb, earlier)
		w.must(err)
		w.equal(done.YAML, sharedWeb+test.want)
		w.define(web) // so that the next row changes the file
	}
}

func TestAPullRequestNamesTheClusters(t *testing.T) {
	w := newWorld(t, forges["github"], false)
	w.Push("List the clusters", map[string]string{"clusters.yaml": threeClusters})
	w.become("eu")

	_, err := w.Put(t.Context(), w.editRequest(), web+"prune: true\n")
	w.contains(fmt.Sprint(err), "the change reaches eu, and may reach us, 1.10")
	w.contains(w.pull(1).description, "the merge may also change the add-on in us, 1.10")
}
