package promotion

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// shallow is a history in which only the commit "older" is a known ancestor.
type shallow struct{ Git }

func (shallow) IsAncestor(_ context.Context, ancestor, _ string) (bool, error) {
	return ancestor == "older", nil
}

func TestOnlyAFailureBeforeTheSuppliersCommitIsIgnored(t *testing.T) {
	keys := func(commit string, value Digest) []addons.SuppliedKeys {
		return []addons.SuppliedKeys{{Supplier: "shared", Commit: commit, Digests: Encode(sets.New(value))}}
	}

	change := Change{Suppliers: []Supplier{{Change: Change{Addon: "shared"}}}, RunningKeys: keys("old", 1), Keys: keys("new", 2)}

	for failed, want := range map[string]bool{"older": false, "of unknown order": true} {
		record := addons.SoakRecord{FirstCommit: failed, LastCommit: failed, FailedAt: &metav1.Time{}}
		f := &facts{Judge: Judge{Git: shallow{}}, change: change, releases: []release{{SoakRecord: record}}}

		if err := f.findFailureBesideSupplier(t.Context()); err != nil || f.failedBesideSupplier != want {
			t.Errorf("a failure %s counts = %t, %v; want %t", failed, f.failedBesideSupplier, err, want)
		}
	}
}
