package main

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

func times(all ...time.Duration) (measured []sample) {
	for _, took := range all {
		measured = append(measured, sample{took: took})
	}
	return measured
}

func TestResultString(t *testing.T) {
	for _, tt := range []struct {
		name   string
		result result
		want   string
	}{
		{
			"no violations",
			result{kills: 50, failovers: 60, checked: true, serving: times(time.Second, 900*ms), failover: times(3100 * ms)},
			"50 kills, 60 failovers: 0 leases lost, 0 sessions lost, 0 cooldowns lost, 0 granted twice, linearizable; serving again after 1.0 s at most, failover 3.1 s at most",
		},
		{
			"a check timed out",
			result{kills: 1, checked: true, undecided: 2},
			"1 kills, 0 failovers: 0 leases lost, 0 sessions lost, 0 cooldowns lost, 0 granted twice, linearizability undecided for 2 proxies",
		},
		{
			"invariants were violated",
			result{kills: 1, counts: map[verdict]int{leaseLost: 1, sessionLost: 2, cooldownLost: 3, grantedTwice: 4, notLinearizable: 1, otherViolation: 5}},
			"1 kills, 0 failovers: 1 leases lost, 2 sessions lost, 3 cooldowns lost, 4 granted twice, not linearizable, 5 other violations",
		},
		{
			"incomplete run",
			result{failovers: 2, failover: times(time.Second)},
			"0 kills, 2 failovers: 0 leases lost, 0 sessions lost, 0 cooldowns lost, 0 granted twice, linearizability not checked; failover 1.0 s at most",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.result.String(); got != tt.want {
				t.Errorf("the line is\n%s\nwant\n%s", got, tt.want)
			}
		})
	}
}

func TestExceededLimits(t *testing.T) {
	r := result{serving: times(time.Second, 3*time.Second), failover: times(4 * time.Second)}
	if got := r.exceededLimits(2*time.Second, 5*time.Second); len(got) != 1 || !strings.Contains(got[0], "serving again took longer than 2s 1 times") {
		t.Errorf("reported %q", got)
	}
	if got := r.exceededLimits(3*time.Second, 5*time.Second); len(got) != 0 {
		t.Errorf("reported %q, although all were within the limits", got)
	}
	r.serving[1].stalled = 1500 * ms
	if got := r.exceededLimits(2*time.Second, 5*time.Second); len(got) != 0 {
		t.Errorf("reported %q, although the host stalled", got)
	}
}

func TestADistributionSortsItsTimes(t *testing.T) {
	const want = "3 samples, min 1.00 s, p50 2.00 s, p90 2.00 s, max 3.00 s"
	if got := distribution(times(3*time.Second, time.Second, 2*time.Second)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFailedRunIsReportedAsFailed(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var out bytes.Buffer
	code := command(t.Context(), []string{"-kills", "1", "-blows", "0", "-bin-dir", t.TempDir()}, &out)
	const line = "linearizability not checked, and the run failed\n"
	if code != 1 || !strings.HasSuffix(out.String(), line) {
		t.Errorf("exit code %d, output:\n%s", code, out.String())
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	for _, args := range [][]string{{"-kills", "0", "-blows", "0"}, {"-kills", "-1"}, {"7"}} {
		var out bytes.Buffer
		if code := command(t.Context(), args, &out); code != 2 || out.Len() == 0 {
			t.Errorf("%v: exit code %d, output %q", args, code, out.String())
		}
	}
}

func TestEveryRoundHasEveryFault(t *testing.T) {
	orders := map[string]bool{}
	for round := range 30 {
		seen, order := map[fault]bool{}, ""
		for i := range leaderFaults {
			kind, lasts := nthFault(7, round*len(leaderFaults)+i)
			if again, _ := nthFault(7, round*len(leaderFaults)+i); again != kind {
				t.Fatalf("the same seed draws %s and %s", kind, again)
			}
			if lasts < 3*time.Second || lasts > 8*time.Second {
				t.Errorf("a fault lasts %s", lasts)
			}
			seen[kind] = true
			order += string(kind) + " "
		}
		if len(seen) != len(leaderFaults) {
			t.Errorf("round %d has only %s", round, order)
		}
		orders[order] = true
	}
	if len(orders) != 6 {
		t.Errorf("of six orders there are %d", len(orders))
	}
}
