package addoncli_test

import (
	"os"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/cli"
	api "example.com/fairlead/api/client"
)

func TestSyncSaysWhatAnApprovedPlanStillWaitsFor(t *testing.T) {
	outsideWindow := func(a *addons.Addon) {
		a.Status.Phase = addons.PhasePending
		a.Status.Hold = &addons.Hold{Reason: addons.HoldWindow}
	}

	for name, c := range map[string]struct {
		addon  *addons.Addon
		frozen bool
		want   string
	}{
		"nothing":  {addon("demo", withPendingPlan), false, ""},
		"a freeze": {addon("demo", withPendingPlan), true, "warning: the plan is not applied until `fairlead unfreeze`; add-ons are frozen: incident 7\n"},
		"a window": {addon("demo", withPendingPlan, outsideWindow), false, "warning: the plan is not applied until a window opens\n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, c.addon)
			if c.frozen {
				freeze(t, "incident 7")
			}

			if got := s.mustRun("sync", "demo"); got != approvedOutput || s.err.String() != c.want {
				t.Errorf("stdout = %q and stderr = %q, want %q and %q", got, s.err.String(), approvedOutput, c.want)
			}
		})
	}
}

func freeze(t *testing.T, reason string) {
	t.Helper()

	client, err := api.New(api.Options{URL: os.Getenv(cli.EnvURL)})
	if err != nil {
		t.Fatal(err)
	}

	if _, err := client.Freeze(t.Context(), reason); err != nil {
		t.Fatal(err)
	}
}
