package addon

import (
	"testing"
	"time"

	"example.com/fairlead/temporal/wire"
)

// world is a state, a claim and a preview. It starts as a new Addon whose source renders four objects.
type world struct {
	State           `json:"-"`
	wire.AddonClaim `json:"-"`

	plan *wire.AddonPreview
}

func newAddonWorld() *world {
	return &world{AddonClaim: wire.AddonClaim{Generation: 1, Inputs: "in1"}, plan: &wire.AddonPreview{
		Hash: "v1", Render: "r1", Plan: "p1", PlanHash: "hash1", Inventory: "i1", Writes: 4, Counts: wire.AddonCounts{Create: 4},
		Lifecycle: wire.LifecycleInstall, Summary: "create four",
	}}
}

func (w *world) with(changes ...func(*world)) *world {
	for _, change := range changes {
		change(w)
	}

	return w
}

func (w *world) withoutChanges() *world {
	w.plan = &wire.AddonPreview{Hash: "v1", Render: "r1", Counts: wire.AddonCounts{Unchanged: 4}}

	return w
}

// job applies the gates in the order of run.decide.
func (w *world) job() job {
	switch st := w.stopOfAddon(w.AddonClaim, now); {
	case w.Gone, w.Deleting:
		return w.jobOfDeletion(w.AddonClaim, st)
	case st != nil:
		return job{stop: st}
	}

	return w.jobOf(w.AddonClaim, w.withApprovedPlan(*w.plan))
}

// published returns the status of a job that waits.
func (w *world) published() wire.AddonStatus {
	if j := w.job(); j.stop != nil {
		return w.stopped(w.AddonClaim, j.Plan, j.stop, now)
	}

	return w.synced(w.AddonClaim, w.plan, w.plan.Health, "")
}

func syncing(w *world) {
	w.Sync = w.pinOf(w.AddonClaim, w.plan)
	w.Sync.ID = "s"
	w.State.Stored.Phase = wire.AddonSyncing
}

func uninstalling(w *world) {
	w.with(deleting, uninstall)
	w.Sync = &wire.AddonSync{ID: "d", Lifecycle: wire.LifecycleDelete}
	w.State.Stored.Phase = wire.AddonUninstalling
}

func deleting(w *world)       { w.Deleting = true }
func uninstall(w *world)      { w.Uninstall = true }
func suspended(w *world)      { w.Suspended = true }
func manualSync(w *world)     { w.ManualSync = true }
func installed(w *world)      { w.State.Stored.Adopted = true }
func unready(w *world)        { w.Waits = "for x" }
func adopts(w *world)         { w.plan.Adopts = "x" }
func massRemoval(w *world)    { w.plan.Mass = "all are deleted" }
func replanned(w *world)      { w.plan.PlanHash = "hash2" }
func approvedByHash(w *world) { w.Approve = "hash1" }
func shown(w *world)          { w.State.Stored.PlanHash = "hash1" }
func syncRequested(w *world)  { w.SyncRequest = 1 }
func backingOff(w *world)     { w.Failure = &Failure{Message: "x", Until: now.Add(time.Second)} }
func closedWindow(w *world)   { w.plan.Holds.Schedule.Reason = "Window" }
func hookWorks(w *world)      { w.Hook.Reason = wire.HookWorking }
func preDeleteHook(w *world)  { w.Hooks = []wire.AddonHook{{Event: "pre-delete"}} }

// stopCases has each gate alone, and its override.
func TestJob(t *testing.T) {
	given := func(changes ...func(*world)) *world { return newAddonWorld().with(changes...) }

	for name, test := range map[string]struct {
		world *world
		// want is the kind of the job, or the phase of a wait.
		want string
	}{
		"a deleted Addon ends the workflow":               {given(func(w *world) { w.Gone = true }), "release"},
		"a deletion removes the finalizer":                {given(deleting), "release"},
		"a suspended Addon can be deleted":                {given(suspended, deleting), "release"},
		"an uninstall replaces a running sync":            {given(syncing, deleting, uninstall), "uninstall"},
		"an uninstall needs no approval":                  {given(manualSync, uninstalling, preDeleteHook), "uninstall"},
		"a delete hook waits for an earlier hook":         {given(syncing, deleting, uninstall, hookWorks, preDeleteHook), "Pending"},
		"an uninstall without hooks stops an earlier one": {given(syncing, deleting, uninstall, hookWorks), "uninstall"},
		"a problem blocks an uninstall":                   {given(uninstalling, func(w *world) { w.Problem = "the hooks are lost" }), "Error"},
		"a failed uninstall backs off":                    {given(uninstalling, backingOff), "Error"},
		"a finished uninstall removes the finalizer":      {given(uninstalling, func(w *world) { w.Sync.Applied = true }), "release"},
		"an automatic sync begins":                        {given(), "apply"},
		"a first preview without changes is Synced":       {given(func(w *world) { w.withoutChanges() }), "Synced"},
		"a first install waits for its dependencies":      {given(unready), "Pending"},
		"a suspension interrupts a sync":                  {given(syncing, suspended), "Suspended"},
		"an adoption that appears mid-sync is blocked":    {given(syncing, adopts, replanned), "Blocked"},
		"an approved plan continues despite an adoption":  {given(approvedByHash, syncing, adopts, replanned), "apply"},
		"approval of another plan is ignored":             {given(manualSync, approvedByHash, replanned), "OutOfSync"},
		"a sync request approves the published plan":      {given(manualSync, shown, syncRequested), "apply"},
		"a sync request does not approve a newer plan":    {given(manualSync, shown, syncRequested, replanned), "OutOfSync"},
		"a handled sync request is ignored":               {given(manualSync, shown, syncRequested, func(w *world) { w.State.Stored.AppliedSyncRequest = 1 }), "OutOfSync"},
		"a replacement needs approval":                    {given(func(w *world) { w.plan.Counts.Replace = 1 }), "OutOfSync"},
		"a mass removal needs approval":                   {given(massRemoval), "OutOfSync"},
		"a risky plan needs approval":                     {given(func(w *world) { w.plan.Risk = "a downgrade" }), "OutOfSync"},
		"rolled-back content needs approval":              {given(func(w *world) { w.plan.Held = true }), "OutOfSync"},
		"a requested rollback needs approval":             {given(func(w *world) { w.plan.Rollback.Revision = 1 }), "OutOfSync"},
		"an automatic rollback waits for no one":          {given(installed, manualSync, unready, massRemoval, func(w *world) { w.plan.Rollback = wire.AddonRollback{Revision: 1, Automatic: true} }), "apply"},
		"a postponed prune needs no second approval":      {given(manualSync, func(w *world) { w.plan.Lifecycle = wire.LifecyclePrune }), "apply"},
		"an expired backoff retries":                      {given(func(w *world) { w.Failure = &Failure{Until: now} }), "apply"},
		"a sync does not wait for its own hook":           {given(syncing, hookWorks), "apply"},
		"a running sync outlasts its window":              {given(syncing, closedWindow), "apply"},
		"a retry waits for the next window":               {given(syncing, closedWindow, func(w *world) { w.State.Stored.Phase = wire.AddonError }), "Pending"},
		"a freeze stops even a running sync":              {given(syncing, func(w *world) { w.plan.Holds.Schedule.Reason = wire.HoldFreeze }), "Pending"},
	} {
		got := string(test.world.job().Kind)
		if got == "" {
			got = test.world.published().Phase
		}

		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestPinOfANewPreview(t *testing.T) {
	for name, test := range map[string]struct {
		world    *world
		id, plan string
	}{
		"new content starts a new sync":        {newAddonWorld().with(syncing, replanned, func(w *world) { w.plan.Hash = "v2" }), "", "hash2"},
		"an automatic sync takes the new plan": {newAddonWorld().with(syncing, replanned), "s", "hash2"},
		"an approved sync retains its plan":    {newAddonWorld().with(approvedByHash, syncing, replanned), "s", "hash1"},
	} {
		w := test.world
		if pin := w.pinOf(w.AddonClaim, w.job().Plan); pin.ID != test.id || pin.PlanHash != test.plan {
			t.Errorf("%s: pin = %+v, want sync %q and plan %s", name, pin, test.id, test.plan)
		}
	}
}

func TestOnlyAnUpgradeFromAHealthyReleaseIsRolledBack(t *testing.T) {
	for _, lifecycle := range []string{wire.LifecycleInstall, wire.LifecycleUpgrade, wire.LifecycleRollback} {
		for healthy := range int32(2) {
			want := healthy > 0 && lifecycle == wire.LifecycleUpgrade
			if got := remediates(wire.AddonClaim{RollbackAfter: time.Minute, LastHealthy: healthy}, &wire.AddonSync{Lifecycle: lifecycle}); got != want {
				t.Errorf("%s with the healthy revision %d: rolled back = %t", lifecycle, healthy, got)
			}
		}
	}
}

func TestSuspendedAddonReportsNoHealth(t *testing.T) {
	w := newAddonWorld().with(suspended)
	w.State.Stored.Health.Status = wire.Healthy

	if got := w.published().Health; got != (wire.AddonHealth{}) {
		t.Errorf("health = %+v, want none", got)
	}
}

func TestClipBoundsStatusText(t *testing.T) {
	long := make([]byte, 5000)
	for i := range long {
		long[i] = 0xff
	}

	for _, text := range []string{string(long), "a\x00b\nc", "ä" + string(make([]rune, 3000))} {
		got := clip(text)
		if clip(got) != got && len(got) <= maxMessage {
			t.Errorf("clip is not idempotent: %q became %q", got, clip(got))
		}

		if len(got) > maxMessage+len(" … (cut)") {
			t.Errorf("a text of %d bytes has %d", len(text), len(got))
		}
	}
}
