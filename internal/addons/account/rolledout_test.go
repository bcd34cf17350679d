package account_test

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/temporal/wire"
)

func TestRolledOut(t *testing.T) {
	for name, c := range map[string]struct {
		healthy bool
		render  string
		sync    *addons.SyncProgress
		want    bool
	}{
		"it has been healthy":          {true, "one", nil, true},
		"drift is being corrected":     {true, "one", &addons.SyncProgress{Hash: "a"}, true},
		"a postponed prune runs":       {true, "one", &addons.SyncProgress{Hash: "a", Lifecycle: wire.LifecyclePrune}, true},
		"it has not been healthy yet":  {false, "one", nil, false},
		"other content is applied":     {true, "one", &addons.SyncProgress{Hash: "b"}, false},
		"a failed upgrade is reverted": {true, "one", &addons.SyncProgress{Hash: "a", Lifecycle: wire.LifecycleUpgrade}, false},
		"a failed upgrade still runs":  {true, "two", nil, false},
	} {
		s := &addons.AddonStatus{
			AppliedHash: "a", Sync: c.sync, Sets: &addons.Sets{Render: c.render},
			Releases: []addons.ReleaseRecord{{Hash: "a", Render: "one", Outcome: addons.OutcomeSucceeded, Healthy: c.healthy}},
		}
		if got := account.RolledOut(s); got != c.want {
			t.Errorf("%s: RolledOut = %t, want %t", name, got, c.want)
		}
	}
}
