package state_test

import (
	"testing"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/state"
)

func TestANameCannotStartALineOfThePlan(t *testing.T) {
	const name = "a\nprune Secret b"

	plan := &api.Plan{Items: []api.PlanItem{{Action: "create", Object: api.Object{Kind: "ClusterRole", Name: name}, Note: name}}}
	if got, want := state.FormatChanges(plan), "\ncreate ClusterRole a prune Secret b\n  note: a prune Secret b\n"; got != want {
		t.Errorf("changes = %q, want %q", got, want)
	}
}
