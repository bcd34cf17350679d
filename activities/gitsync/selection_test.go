package gitsync_test

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/gitsync"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestPinsAndUnselectedDefinitionsAreRecordedWithoutWritingAnAddon(t *testing.T) {
	w := newClusterFixture(t, files{"clusters.yaml": clusters("1.0.0", "2.0.0"), "addons/a.yaml": shared("a", ""), "addons/b.yaml": shared("b", "")})
	before := w.addon("a")

	w.Push("Pin", files{
		"addons/a.yaml": shared("a", "overrides: [{clusters: [eu], helm: {version: '${{ cluster.size }}'}}]"),
		"addons/b.yaml": shared("b", "overrides: [{clusters: [us], helm: {version: 0.9.0}}, {clusters: [eu], prune: true}]"),
		"addons/c.yaml": shared("c", "exceptClusters: [eu]"),
	})

	status := w.sync("Synced")
	equal(t, status.Pins, []addons.Pin{{Addon: "a", Field: "helm.version", Value: "1.0.0"}})
	equal(t, status.Unselected, []string{"c"})
	equal(t, w.addon("a"), before)
	equal(t, w.sync("Synced").Sequence, status.Sequence)

	w.Push("Unpin", files{"addons/a.yaml": shared("a", ""), "addons/c.yaml": shared("c", "")})
	status = w.sync("Synced")
	equal(t, status.Pins, nil)
	equal(t, status.Unselected, nil)
}

func TestReadingAnotherClustersEntryOnlyWarns(t *testing.T) {
	w := newClusterFixture(t, files{"clusters.yaml": clusters("1", "2"), "addons/a.yaml": shared("a", "")})

	for _, test := range []struct{ name, want string }{
		{"us", "spec.cluster is eu, but --cluster-name is us, which is another entry of clusters.yaml"}, {"eu", ""}, {"Europe", ""}, {"", ""},
	} {
		activities := gitsync.New(w.client, w.source)
		activities.ClusterName = test.name
		_, err := w.run(activities)
		w.must(err)

		var g addons.GitSync
		w.must(w.client.Get(t.Context(), client.ObjectKeyFromObject(w.object), &g))
		equal(t, g.Status.Warning, test.want)
		equal(t, g.Status.Conditions[0].Reason, "Synced")
		contains(t, g.Status.Conditions[0].Message, test.want)
	}
}
