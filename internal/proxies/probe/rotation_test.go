package probe_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/probe"
)

func TestExitThatChangesWithEachConnectionIsReported(t *testing.T) {
	const rotates = "exit-rotates"

	external := func(t *probe.Target) { t.External = true }
	bulk := func(t *probe.Target) { t.Bulk = true }

	for name, tt := range map[string]struct {
		target probe.Target
		// exits has a letter for the address of each connection, and a dash for one that the probe URL blocks.
		exits string
		want  probe.Verdict
		// fetches counts the first two probes and their confirmations.
		fetches int
	}{
		"a fixed address":                {target("a", external), "aaaaaa", probe.Healthy, 3},
		"an address that changes once":   {target("a", external), "abbbbb", probe.Healthy, 5},
		"two addresses in turn":          {target("a", external), "ababab", probe.Healthy, 6},
		"a new address each time":        {target("a", external), "abcdef", rotates, 4},
		"one of the exits is blocked":    {target("a", external), "a-bcde", rotates, 5},
		"the other probes are blocked":   {target("a", external), "a---aa", probe.Healthy, 5},
		"a long list, fixed":             {target("a", external, bulk), "aaaaaa", probe.Healthy, 2},
		"a long list, rotating":          {target("a", external, bulk), "abcdef", rotates, 4},
		"an instance that Fairlead runs": {target("a"), "abcdef", probe.Healthy, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fleet{targets: []probe.Target{tt.target}}
				fetches := 0

				ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
				defer cancel()

				fetch := func(context.Context, probe.Target) probe.Result {
					exit := tt.exits[fetches : fetches+1]
					fetches++

					if exit == "-" {
						return probe.Result{Verdict: probe.Blocked}
					}

					return probe.Result{Verdict: probe.Healthy, ExitIP: "2001:db8::" + exit}
				}

				engine := probe.New(probe.Options{Targets: f.Targets, Report: f.Report, Probe: fetch})
				engine.Run(ctx)

				if got, _ := engine.Latest(tt.target); got.Verdict != tt.want || !got.Healthy {
					t.Errorf("got %+v, want healthy with the verdict %s", got, tt.want)
				}

				if fetches != tt.fetches {
					t.Errorf("%d fetches, want %d", fetches, tt.fetches)
				}
			})
		})
	}
}
