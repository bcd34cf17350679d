package promotion

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestAChangeWaitsForTheSuppliersOfItsConfigMaps(t *testing.T) {
	for name, test := range map[string]struct {
		// The followed cluster has read the commit `read`, and its add-on `supplier` got its content `age` ago.
		read, supplier string
		age            time.Duration
		phase          addons.Phase
		attempted      bool
		want           string
	}{
		"it has applied the commit":           {"p", "settings", time.Hour, addons.PhaseSynced, true, "goes ahead"},
		"it has not read the commit":          {"o", "settings", time.Hour, addons.PhaseSynced, true, "waits"},
		"it has not applied the commit":       {"p", "settings", time.Hour, addons.PhasePending, false, "waits"},
		"its readers may not have rendered":   {"p", "settings", time.Second, addons.PhaseSynced, true, "waits"},
		"it is suspended, without a change":   {"p", "settings", time.Hour, addons.PhaseSuspended, true, "goes ahead"},
		"it is suspended, with a change":      {"p", "settings", time.Hour, addons.PhaseSuspended, false, "waitsStalled"},
		"under another name, applied":         {"p", "staging-settings", time.Hour, addons.PhaseSynced, true, "goes ahead"},
		"under another name, not read":        {"o", "staging-settings", time.Hour, addons.PhaseSynced, true, "waits"},
		"under another name, still in a sync": {"p", "staging-settings", time.Hour, addons.PhaseSyncing, true, "waits"},
	} {
		content := &ContentReport{Current: true, ContentHistory: addons.ContentHistory{Records: []addons.ContentRecord{{At: metav1.NewTime(noon.Add(-test.age)), Attempted: test.attempted}}}}
		j := Judge{Cluster: "staging", Report: Report{
			Time: noon, GitSyncs: []GitSync{{Name: "cluster", Repo: "shared", Commit: test.read}},
			Addons: []Addon{{Name: test.supplier, GitSync: "cluster", Phase: test.phase, Content: content}},
		}}
		c := Change{Addon: "shop", Suppliers: []Supplier{{Change: Change{Addon: "settings", FirstCommit: "p", LastCommit: "q"}, Git: line{}}}}

		v, err := j.awaitSuppliers(t.Context(), c)

		got := "goes ahead"
		if v.Waits != "" {
			got = "waits" + string(v.Cause)
		}

		if err != nil || got != test.want {
			t.Errorf("%s: got %+v, %v; want %s", name, v, err, test.want)
		}
	}
}
