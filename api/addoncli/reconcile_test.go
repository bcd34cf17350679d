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
