package gitsync_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/attribution"
)

// clusters returns a clusters file in which eu and us have the given variable `size`.
func clusters(eu, us string) string {
	return fmt.Sprintf("clusters:\n- {name: eu, variables: {size: %s}}\n- {name: us, variables: {size: %s}}\n- {name: spare, variables: {size: large}}\n", eu, us)
}

func shared(name, more string) string {
	return chart(name) + "clusters: all\nvalues: {size: '${{ cluster.size }}'} # sized\n" + more
}

// newClusterFixture returns the GitSync of the cluster eu, after its first sync.
func newClusterFixture(t *testing.T, initial files) *fixture {
	w := newFixture(t, initial)
	w.patch(w.object, `{"spec":{"cluster":"eu"}}`)
	w.sync("Synced")

	return w
}

func TestTheClustersFileIsAnInputOnlyWhereItChangesTheDefinition(t *testing.T) {
	w := newClusterFixture(t, files{"clusters.yaml": clusters("1", "1"), "addons/a.yaml": shared("a", ""), "addons/b.yaml": chart("b") + "clusters: all"})

	w.Push("Resize us", files{"clusters.yaml": clusters("1", "2")})
	w.Push("Pin us", files{"addons/a.yaml": shared("a", "overrides: [{clusters: [us], prune: true}]")})
	equal(t, w.sync("Synced").Applied, nil)

	commit := w.Push("Resize eu", files{"clusters.yaml": clusters("3", "2")})
	w.Push("Resize us again", files{"clusters.yaml": clusters("3", "4")})
	w.Push("Unpin us", files{"addons/a.yaml": shared("a", "")})
	equal(t, w.sync("Synced").Applied, []string{"a"})
	equal(t, w.addon("a").Spec.Values, "size: 3\n")
	equal(t, attribution.Of(w.addon("a")).ID, commit)
}

func TestMistakesAboutClustersChangeNothing(t *testing.T) {
	good := files{"clusters.yaml": clusters("1", "1"), "addons/a.yaml": shared("a", "")}
	w := newClusterFixture(t, good)
	before := w.addon("a")

	upgrade := func(more string) string { return strings.Replace(shared("a", more), "1.0.0", "2.0.0", 1) }
	for want, mistake := range map[string]files{
		"clusters.yaml: the file does not exist": {"clusters.yaml": ""},
		"clusters.yaml: yaml:":                   {"clusters.yaml": "clusters: ["},
		`no cluster named "eu"`:                  {"clusters.yaml": "clusters: [{name: us}]"},
		"YAML reads 1.10 as 1.1":                 {"clusters.yaml": clusters("1.10", "1")},
		"cluster eu has no variable size":        {"clusters.yaml": "clusters: [{name: eu}]"},
		`no cluster named "ue"`:                  {"addons/a.yaml": upgrade("overrides: [{clusters: [ue], helm: {version: 1.0.0}}]")},
		`variable named "sise"`:                  {"addons/a.yaml": upgrade("exceptClusters: [{sise: 1}]")},
		`has size: "7"`:                          {"addons/a.yaml": upgrade("exceptClusters: [{size: 7}]")},
		"requires the field clusters":            {"addons/a.yaml": strings.Replace(upgrade(""), "clusters: all\n", "", 1)},
	} {
		w.Push("Mistake\n\nFairlead-Uninstall: a", mistake)
		contains(t, w.sync("InvalidDefinitions").Invalid[0].Message, want)
		equal(t, w.addon("a"), before)
		w.Push("Undo", good)
	}

	w.Push("Break another cluster's entry", files{"clusters.yaml": clusters("1", "no")})
	w.sync("Synced")

	w.patch(w.object, `{"spec":{"cluster":null}}`)
	contains(t, w.sync("InvalidDefinitions").Invalid[0].Message, "set spec.cluster on the GitSync")
	equal(t, w.addon("a"), before)
}

func TestAnOverrideDropsAnEntryOnlyIfTheAddonHasLostItAlready(t *testing.T) {
	define := func(name, override string) string {
		return shared(name, "valuesFrom: [{secretRef: {name: base}}]\noverrides: [{clusters: [eu], "+override+"}]\n")
	}

	const own = "valuesFrom: [{secretRef: {name: own}}]"

	w := newClusterFixture(t, files{"clusters.yaml": clusters("1", "1"), "addons/a.yaml": define("a", "lists: replace, "+own)})

	// An earlier release has written such an Addon for a definition without the field.
	w.Push("Edit", files{"addons/a.yaml": define("a", own) + "prune: true"})
	equal(t, w.sync("Synced").Applied, []string{"a"})

	before := w.addon("a")

	w.Push("Drop\n\nFairlead-Uninstall: a", files{"addons/a.yaml": define("a", "valuesFrom: [{secretRef: {name: other}}]"), "addons/b.yaml": define("b", own)})

	status := w.sync("InvalidDefinitions")
	equal(t, len(status.Invalid), 2)
	contains(t, status.Invalid[1].Message, `in cluster eu, this override drops {"secretRef":{"name":"base"}}`)
	equal(t, w.addon("a"), before)

	w.Push("Append", files{"addons/a.yaml": define("a", "lists: append, "+own), "addons/b.yaml": ""})
	w.sync("Synced")
	equal(t, len(w.addon("a").Spec.ValuesFrom), 2)
}

func TestTheClustersFileIsNotADefinition(t *testing.T) {
	w := newFixture(t, files{"clusters.yaml": "unrelated: [", "addons/a.yaml": chart("a")})
	w.patch(w.object, `{"spec":{"cluster":"eu"}}`)
	w.sync("Synced")

	w.Push("Add one", files{"addons/all.yaml": clusters("1", "1"), "addons/b.yaml": shared("b", "")})
	w.patch(w.object, `{"spec":{"clustersFile":"./addons/all.yaml"}}`)
	equal(t, w.sync("Synced").Definitions, 2)
}

func TestADeselectionIsADeletion(t *testing.T) {
	bySize := func(name string) string { return chart(name) + "clusters: [{size: large}]\n" }
	w := newClusterFixture(t, files{
		"clusters.yaml": clusters("large", "large"), "addons/a.yaml": shared("a", ""), "addons/b.yaml": shared("b", ""), "addons/c.yaml": bySize("c"),
		"addons/d.yaml": shared("d", ""), "addons/e.yaml": shared("e", ""),
	})

	for _, name := range []string{"a", "b", "c"} {
		w.addFinalizer(name)
	}

	// The later trailer is for the clusters that still had the add-on.
	w.Push("Deselect", files{"addons/a.yaml": shared("a", "exceptClusters: [eu]")})
	w.Push("Delete\n\nFairlead-Uninstall: a", files{"addons/a.yaml": ""})
	w.sync("Synced")
	equal(t, w.deletionState("a"), "released")

	w.Git("switch", "-c", "topic")
	w.Push("Deselect", files{"addons/b.yaml": shared("b", "exceptClusters: [eu]")})
	w.Git("switch", "main")
	w.Git("merge", "--no-ff", "topic", "-m", "Merge\n\nFairlead-Uninstall: b")
	w.Push("Later", files{"README.md": "text"})
	w.sync("Synced")
	equal(t, w.deletionState("b"), "uninstalled")

	w.Push("Shrink\n\nFairlead-Uninstall: c", files{"clusters.yaml": clusters("small", "large")})
	w.sync("Synced")
	equal(t, w.deletionState("c"), "uninstalled")

	w.Push("Deselect the rest", files{"addons/d.yaml": bySize("d"), "addons/e.yaml": bySize("e")})
	equal(t, w.sync("RemovalNeedsApproval").PendingRemoval.Addons, []string{"d", "e"})
}

func TestASharedDefinitionCanBeSplit(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b"), "eu/README.md": "text"})
	w.sync("Synced")

	own := *w
	own.object = &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "own"}, Spec: addons.GitSyncSpec{Repo: w.server.URL, Path: "eu"}}
	w.must(w.client.Create(t.Context(), own.object))

	w.Push("Split", files{"addons/a.yaml": "", "ap/a.yaml": chart("a"), "eu/a.yaml": chart("a"), "us/a.yaml": chart("a")})
	w.sync("Synced")
	own.sync("Synced")
	equal(t, w.addon("a").Labels[addons.LabelGitSync], "own")
}

func TestEditsSayWhichClustersTheyReach(t *testing.T) {
	const pin = "overrides: [{clusters: [eu], helm: {version: 1.0.0}, prune: false}]\n"

	w := newClusterFixture(t, files{"clusters.yaml": clusters("1", "1"), "addons/a.yaml": shared("a", "exceptClusters: [spare]\n")})
	unpinned := w.Git("rev-parse", "HEAD")
	api := w.api()
	put := func(text string) (client.Commit, error) {
		current, err := api.Definition(t.Context(), "a")
		w.must(err)

		return api.PutAddon(t.Context(), "a", client.AddonPut{YAML: text, Version: current.Version})
	}

	text := strings.Replace(shared("a", "exceptClusters: [spare]\n"+pin), "1.0.0", "2.0.0", 1)
	done, err := put(text)
	w.must(err)
	equal(t, done.Reach, &client.Reach{Clusters: []string{"us"}, Here: "eu", Overridden: true})

	done, err = api.PatchAddon(t.Context(), "a", client.AddonPatch{ManualSync: new(true)})
	w.must(err)
	equal(t, done.YAML, text+"manualSync: true\n")
	equal(t, done.Reach, &client.Reach{Clusters: []string{"eu", "us"}, Here: "eu"})

	for range 2 { // the second has nothing to commit
		done, err = api.PatchAddon(t.Context(), "a", client.AddonPatch{Prune: new(true)})
		w.must(err)
		equal(t, done.Reach.Overridden, true)
	}

	tip := w.Pull().Git("rev-parse", "HEAD")
	_, err = put(shared("a", "overrides: [{clusters: [us], prun: true}]"))
	contains(t, fmt.Sprint(err), `in cluster us: addons/a.yaml:6: unknown field "prun"`)
	_, err = api.RollbackAddon(t.Context(), "a", unpinned)
	contains(t, fmt.Sprint(err), "other clusters, exceptClusters or overrides")

	for _, uninstall := range []bool{false, true} {
		_, err = api.DeleteAddon(t.Context(), "a", uninstall)
		contains(t, fmt.Sprint(err), "other_clusters: addons/a.yaml also selects us;")
	}

	equal(t, w.Pull().Git("rev-parse", "HEAD"), tip)

	_, err = api.DeleteAddonEverywhere(t.Context(), "a", true)
	w.must(err)
	equal(t, w.sync("Synced").Removed, []string{"a"})
}

func TestADeselectedDefinitionCanBeEdited(t *testing.T) {
	w := newClusterFixture(t, files{"clusters.yaml": clusters("1", "1"), "addons/a.yaml": chart("a") + "clusters: [us]\n"})
	api := w.api()

	current, err := api.Definition(t.Context(), "a")
	w.must(err)

	done, err := api.PutAddon(t.Context(), "a", client.AddonPut{YAML: chart("a") + "clusters: [eu]\n", Version: current.Version})
	w.must(err)
	equal(t, done.Reach.Clusters, []string{"eu", "us"})
	w.sync("Synced")

	// Until the next sync, the Addon outlives its deselection. Its removal must not delete another cluster's definition.
	tip := w.Pull().Push("Deselect", files{"addons/a.yaml": chart("a") + "clusters: [us]\n"})
	_, err = api.DeleteAddonEverywhere(t.Context(), "a", true)
	contains(t, fmt.Sprint(err), "unknown_definition")
	equal(t, w.Pull().Git("rev-parse", "HEAD"), tip)
	w.Push("Select", files{"addons/a.yaml": chart("a") + "clusters: [eu]\n"})

	// No other cluster is selected now.
	_, err = api.DeleteAddon(t.Context(), "a", false)
	w.must(err)
}
