package addon_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestAwaitHealthReturnsTheCurrentHealth(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	_, done := w.syncOnce()
	in := wire.AddonAwaitHealthInput{Addon: w.ref, Inventory: done.Inventory, Known: done.Health}

	if got, err := w.AwaitHealth(t.Context(), in); err != nil || got.Status != "Progressing" {
		t.Fatalf("health = %+v, %v; want Progressing", got, err)
	}

	w.must(w.admin.Delete(t.Context(), w.live(operator)))
	got, err := w.AwaitHealth(t.Context(), in)
	w.must(err)
	want := wire.AddonHealth{Status: "Missing", Message: "Deployment " + w.ns + "/operator: does not exist"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("health (-want +got):\n%s", diff)
	}
}

func TestAwaitHealthReportsNewMessageWithSecretsMasked(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	w.source.secrets = [][]byte{[]byte(canary)}
	_, done := w.syncOnce()
	live := w.live(operator)
	live.Object["status"] = map[string]any{"observedGeneration": live.GetGeneration(), "conditions": []any{map[string]any{
		"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": "no quota for " + canary,
	}}}
	w.must(w.admin.Status().Update(t.Context(), live))
	in := wire.AddonAwaitHealthInput{Addon: w.ref, Inventory: done.Inventory, Known: done.Health}

	now, err := w.AwaitHealth(t.Context(), in)
	w.must(err)

	if now.Status != "Progressing" || !strings.HasSuffix(now.Message, "no quota for <secret>") {
		t.Errorf("health = %+v, want Progressing with the masked message", now)
	}

	in.Known = now
	if again, err := w.AwaitHealth(t.Context(), in); err != nil || again != now {
		t.Errorf("unchanged health = %+v, %v; want %+v", again, err, now)
	}
}
