package addoncli_test

import (
	"strings"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestCommandsWaitForTheReconcile(t *testing.T) {
	edited := func(t *testing.T, then ...func(*addons.Addon)) *shell {
		s := newShell(t, addon("demo", unobserved))
		s.plan, s.statusEdits, s.editAtOnce = somePlan(), then, true
		return s
	}
	before := becomes(addons.PhaseSynced, "of before", unobserved)
	t.Run("diff shows the plan of the edit", func(t *testing.T) {
		s := edited(t, before, before, withPendingPlan)
		if got := s.mustRun("diff", "demo"); !strings.Contains(got, "plan "+planHash) || s.err.Len() > 0 {
			t.Errorf("stdout is %q, stderr is %q", got, &s.err)
		}
	})
	t.Run("sync approves the plan of the edit", func(t *testing.T) {
		s := edited(t, before, before, withPendingPlan)
		if got := s.mustRun("sync", "demo"); got != approvedOutput {
			t.Errorf("stdout is %q", got)
		}
	})
	t.Run("a slow reconcile causes a warning", func(t *testing.T) {
		s := edited(t)
		s.reconcileWait = 10 * time.Millisecond
		if got := s.mustRun("diff", "demo"); got != "no pending plan: add-on demo is Synced: all is well\n" || !strings.Contains(s.err.String(), "add-on demo has a change that is not reconciled yet") {
			t.Errorf("stdout is %q, stderr is %q", got, &s.err)
		}
	})
}

func TestSyncApprovesTheChangeThatWaitsBehindASync(t *testing.T) {
	running := becomes(addons.PhaseSyncing, "hook 1 of 1; v3 waits for this sync", func(a *addons.Addon) {
		hash := strings.Repeat("2", len(planHash))
		a.Status.Revision = "v2"
		a.Status.Plan = &addons.Plan{Hash: hash, Update: 1}
		a.Status.Sync = &addons.SyncProgress{ID: "1", PlanHash: hash, Next: "v3", NextGeneration: a.Generation, NextHash: "v3"}
	})
	finished := becomes(addons.PhaseSynced, "3 objects match v2", withoutPlan, func(a *addons.Addon) { a.Status.Sync = nil })

	// The revision is always v3, as after a change of values.
	pending := func(content string) func(*addons.Addon) {
		return func(a *addons.Addon) {
			withPendingPlan(a)
			a.Status.Revision = "v3"
			a.Status.Plan.ContentHash = content
		}
	}
	offered := becomes(addons.PhaseSyncing, "v3 is next", pending("v3"), func(a *addons.Addon) { a.Status.Phase = addons.PhaseSyncing })

	behindSync := func(t *testing.T, then ...func(*addons.Addon)) *shell {
		t.Helper()

		s := newShell(t, addon("demo", running, unobserved))
		s.plan = somePlan()
		s.statusEdits = then
		s.editAtOnce = true

		return s
	}

	for name, statuses := range map[string][]func(*addons.Addon){
		"after the sync":  {unobserved, unobserved, becomes(addons.PhaseSynced, "", finished, unobserved), unobserved, pending("v3")},
		"from a commit":   {running, running, finished, pending("v3")},
		"at a safe point": {unobserved, unobserved, offered},
	} {
		t.Run(name, func(t *testing.T) {
			s := behindSync(t, statuses...)
			if got := s.mustRun("sync", "demo"); got != approvedOutput {
				t.Errorf("stdout is %q, want %q", got, approvedOutput)
			}
		})
	}

	t.Run("after a second edit", func(t *testing.T) {
		s := newShell(t, addon("demo", running, unobserved, func(a *addons.Addon) { a.Status.Sync.NextGeneration-- }))
		s.statusEdits = []func(*addons.Addon){unobserved, unobserved, pending("v4")}
		s.editAtOnce = true

		if got := s.mustRun("sync", "demo"); got != approvedOutput {
			t.Errorf("stdout is %q, want %q", got, approvedOutput)
		}
	})

	renderedAgain := func(a *addons.Addon) { a.Status.Sync.NextHash = "v4" }

	for name, statuses := range map[string][]func(*addons.Addon){
		"a later commit":               {running, running, finished, pending("v4")},
		"a commit after the edit":      {unobserved, unobserved, pending("v4")},
		"a change that the wait shows": {unobserved, unobserved, renderedAgain, renderedAgain, pending("v4")},
	} {
		t.Run("but not "+name, func(t *testing.T) {
			s := behindSync(t, statuses...)
			s.mustFail("add-on demo changed during the wait", "sync", "demo")

			if len(s.mutations) > 0 {
				t.Errorf("requests = %v, want none", s.mutations)
			}
		})
	}

	t.Run("unless it cannot be planned", func(t *testing.T) {
		s := newShell(t, addon("demo", running, becomes(addons.PhaseSyncing, "no such folder", unobserved), func(a *addons.Addon) { a.Status.Sync.NextHash = "" }))
		s.reconcileWait = time.Millisecond
		s.mustFail("nothing was approved, because add-on demo is Syncing: no such folder", "sync", "demo")
		s.mustFail("add-on demo is Syncing: no such folder", "diff", "demo")
	})

	t.Run("whose plan the diff shows", func(t *testing.T) {
		s := behindSync(t, unobserved, unobserved, unobserved, unobserved, pending("v3"))
		if got := s.mustRun("diff", "demo"); !strings.HasSuffix(got, "approve it with: fairlead addon sync demo --plan "+planHash+"\n") {
			t.Errorf("stdout is %q, want the plan of the newer change", got)
		}
	})

	t.Run("and never the running plan while the edit is rendered", func(t *testing.T) {
		s := newShell(t, addon("demo", running, unobserved, func(a *addons.Addon) {
			a.Status.Sync = &addons.SyncProgress{ID: "1", PlanHash: a.Status.Plan.Hash}
		}))
		s.reconcileWait = time.Millisecond
		s.mustFail("nothing was approved", "sync", "demo", "--wait", "--timeout", "50ms")
	})

	t.Run("within the timeout", func(t *testing.T) {
		behindSync(t).mustFail("nothing was approved, because the running sync of add-on demo did not finish within 50ms", "sync", "demo", "--timeout", "50ms")
		behindSync(t).mustFail("the running sync of add-on demo did not finish within 50ms", "diff", "demo", "--timeout", "50ms")
	})
}
