package addoncli_test

import (
	"os"
	"testing"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

func TestSyncWarnsOfAFreeze(t *testing.T) {
	for reason, want := range map[string]string{
		"":           "",
		"incident 7": "warning: add-ons are frozen, so no plan is applied until `fairlead unfreeze`: incident 7\n",
	} {
		s := newShell(t, addon("demo", withPendingPlan))
		if reason != "" {
			freeze(t, reason)
		}

		if got := s.mustRun("sync", "demo"); got != approvedOutput || s.err.String() != want {
			t.Errorf("stdout = %q and stderr = %q, want %q and %q", got, s.err.String(), approvedOutput, want)
		}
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
