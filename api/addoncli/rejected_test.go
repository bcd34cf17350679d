package addoncli_test

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const rejection = "staging has not accepted commit 81d07ce (ConfigMap/conf data.backend), and has rolled back"

func heldBecause(cause addons.HoldCause) func(*addons.Addon) {
	return func(a *addons.Addon) {
		a.Status.Phase = addons.PhasePending
		a.Status.Hold = &addons.Hold{Reason: addons.HoldFollow, Cause: cause, Message: rejection}
	}
}

func TestSyncOfARejectedChangeAsksOnlyATerminal(t *testing.T) {
	type outcome struct{ warned, asked, approved bool }

	for name, c := range map[string]struct {
		cause    addons.HoldCause
		terminal bool
		answer   string
		flags    []string
		want     outcome
	}{
		"a script":           {addons.HoldRejected, false, "", nil, outcome{true, false, true}},
		"declined":           {addons.HoldRejected, true, "\n", nil, outcome{true, true, false}},
		"confirmed":          {addons.HoldRejected, true, "y\n", nil, outcome{true, true, true}},
		"with --yes":         {addons.HoldRejected, true, "", []string{"--yes"}, outcome{true, false, true}},
		"an untested change": {addons.HoldUntested, true, "", nil, outcome{false, false, true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, addon("demo", withPendingPlan, heldBecause(c.cause)))
			s.terminal = c.terminal
			s.in = c.answer

			err := s.run(append([]string{"sync", "demo"}, c.flags...)...)

			got := outcome{strings.Contains(s.err.String(), rejection), strings.Contains(s.out.String(), "Continue?"), len(s.mutations) > 0}
			if got != c.want || (err == nil) != c.want.approved {
				t.Errorf("outcome = %+v with error %v, want %+v", got, err, c.want)
			}
		})
	}
}

func TestDiffDoesNotRecommendApplyingARejectedChange(t *testing.T) {
	s := newShell(t, addon("demo", withPendingPlan, heldBecause(addons.HoldRejected)))
	s.plan.Hash = planHash

	if got := s.mustRun("diff", "demo"); !strings.Contains(got, "rejected change: "+rejection) || strings.Contains(got, "addon sync") {
		t.Errorf("stdout = %q, want the rejection and no command", got)
	}
}
