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

func TestSyncApprovesOnlyWhatAPersonSawOrWhatIsSafe(t *testing.T) {
	type outcome struct{ warned, shown, asked, approved bool }

	for name, c := range map[string]struct {
		cause    addons.HoldCause
		terminal bool
		answer   string
		flags    []string
		want     outcome
	}{
		"a script":                {cause: addons.HoldRejected, want: outcome{warned: true}},
		"a script with the hash":  {cause: addons.HoldRejected, flags: []string{"--plan", planHash}, want: outcome{warned: true, approved: true}},
		"declined":                {cause: addons.HoldRejected, terminal: true, answer: "\n", want: outcome{warned: true, shown: true, asked: true}},
		"confirmed":               {cause: addons.HoldRejected, terminal: true, answer: "y\n", want: outcome{warned: true, shown: true, asked: true, approved: true}},
		"with --yes":              {cause: addons.HoldRejected, terminal: true, flags: []string{"--yes"}, want: outcome{warned: true}},
		"untested, in a script":   {cause: addons.HoldUntested, want: outcome{approved: true}},
		"untested, at a terminal": {cause: addons.HoldUntested, terminal: true, answer: "y\n", want: outcome{shown: true, asked: true, approved: true}},
		"untested, with the hash": {cause: addons.HoldUntested, terminal: true, flags: []string{"--plan", planHash}, want: outcome{approved: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, addon("demo", withPendingPlan, heldBecause(c.cause)))
			s.terminal = c.terminal
			s.in = c.answer
			s.plan.Hash = planHash

			err := s.run(append([]string{"sync", "demo"}, c.flags...)...)

			got := outcome{
				warned: strings.Contains(s.err.String(), rejection), shown: strings.Contains(s.out.String(), "plan "+planHash+":"),
				asked: strings.Contains(s.out.String(), "Continue?"), approved: len(s.mutations) > 0,
			}
			if got != c.want || (err == nil) != c.want.approved {
				t.Errorf("outcome = %+v with error %v, want %+v", got, err, c.want)
			}
		})
	}
}

func TestSyncDoesNotApproveAPlanThatReplacedTheOneToShow(t *testing.T) {
	s := newShell(t, addon("demo", withPendingPlan))
	s.terminal = true
	s.in = "y\n"
	s.plan.Hash = strings.Repeat("b", len(planHash))
	s.editAtOnce = true
	s.statusEdits = []func(*addons.Addon){func(*addons.Addon) {}, func(a *addons.Addon) { a.Status.Plan.Hash = s.plan.Hash }}

	if err := s.run("sync", "demo"); err == nil || !strings.Contains(err.Error(), "has just changed") || len(s.mutations) > 0 {
		t.Errorf("error = %v, requests = %v; want a refusal and no request", err, s.mutations)
	}
}

func TestDiffDoesNotRecommendApplyingARejectedChange(t *testing.T) {
	s := newShell(t, addon("demo", withPendingPlan, heldBecause(addons.HoldRejected)))
	s.plan.Hash = planHash

	if got := s.mustRun("diff", "demo"); !strings.Contains(got, "rejected change: "+rejection) || strings.Contains(got, "addon sync") {
		t.Errorf("stdout = %q, want the rejection and no command", got)
	}
}
