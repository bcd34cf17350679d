package worker_test

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// failed reports whether an attempt has failed and a retry is scheduled.
func failed(o *addons.Addon) bool {
	return o.Status.Phase == addons.PhaseError && o.Status.NextTry != nil
}

// TestFailedSyncIsRetriedWhenSourceChanges checks that a commit with a fix does not wait for the scheduled
// retry.
func TestFailedSyncIsRetriedWhenSourceChanges(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	hook := w.create(job("first", "pre-install") + configMapManifest("shop", "blue"))
	file := w.create("kind: [")
	w.failJob(hook, "first")
	due := []*addons.Addon{w.await(hook, "its hook has failed", failed), w.await(file, "it cannot be read", failed)}

	w.source.push("c2", map[string]string{hook.Name: configMapManifest("shop", "red"), file.Name: configMapManifest("shop", "red")})
	w.sweep()
	for _, before := range due {
		o := w.await(before, "the fix is applied", synced)
		if at, next := o.Status.LastSynced, before.Status.NextTry; !at.Before(next) || o.Status.NextTry != nil {
			t.Errorf("%s: synced at %s, when a try was due at %s; now one is due at %v", o.Name, at, next, o.Status.NextTry)
		}
	}
}

// sweep checks the test's add-ons once.
func (w *addonWorld) sweep() {
	w.t.Helper()
	_, err := w.options.Sweep.SweepAddons(w.t.Context())
	w.must(err)
}
