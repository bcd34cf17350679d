package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/bench/internal/harness"
)

func TestKillPointsSurroundEachWrite(t *testing.T) {
	all := drawKillPoints(7, 3, 0)
	times := map[killPoint]int{}
	for _, b := range all {
		times[b]++
	}
	want := map[killPoint]int{{1, false}: 1, {1, true}: 1, {2, false}: 1, {2, true}: 1, {3, false}: 1, {3, true}: 1}
	if diff := cmp.Diff(want, times); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(all[:4], drawKillPoints(7, 3, 4), cmp.AllowUnexported(killPoint{})); diff != "" {
		t.Errorf("a shorter run with the same seed has different points: %s", diff)
	}
	if more := drawKillPoints(7, 3, 8); !cmp.Equal(more[6:], all[:2], cmp.AllowUnexported(killPoint{})) {
		t.Errorf("a longer run repeats with %v, want %v", more[6:], all[:2])
	}
}

func TestInterruptionsCoverEachWriteAndKind(t *testing.T) {
	writes := map[int]int{}
	for _, f := range drawInterruptions(7, []int{3, 4, 5, 8, 9}, 0) {
		writes[f.from]++
	}

	if diff := cmp.Diff(map[int]int{3: 1, 4: 1, 5: 1, 8: 1, 9: 1}, writes); diff != "" {
		t.Errorf("interruptions by write (-want +got):\n%s", diff)
	}

	var kinds []harness.Interruption
	for _, f := range drawInterruptions(7, []int{3}, 1) {
		kinds = append(kinds, f.interruption)
	}

	if diff := cmp.Diff(harness.Interruptions(), kinds); diff != "" {
		t.Errorf("kinds in the shortest run (-want +got):\n%s", diff)
	}
}

func TestResultLine(t *testing.T) {
	for _, tt := range []struct {
		name   string
		result result
		want   string
	}{
		{
			"no violations",
			result{lifecycles: 3, kills: 2, steps: map[int]bool{1: true}, recoveries: []time.Duration{time.Second, 4100 * time.Millisecond, 0}},
			"3 lifecycles, 2 kills at 1 steps: 0 hooks run twice, 0 objects lost, 0 left behind, 0 secrets leaked; working again after 4.1 s at most",
		},
		{
			"all kinds of violation",
			result{lifecycles: 1, counts: map[verdict]int{hookTwice: 1, objectLost: 2, leftBehind: 3, secretLeaked: 4, otherViolation: 5}},
			"1 lifecycles, 0 kills at 0 steps: 1 hooks run twice, 2 objects lost, 3 left behind, 4 secrets leaked, 5 other violations",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.result.String(); got != tt.want {
				t.Errorf("the line is\n%s\nwant\n%s", got, tt.want)
			}
		})
	}
}

func TestSetupFailureShowsInExitCodeAndResult(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var out bytes.Buffer
	code := command(t.Context(), []string{"-bin-dir", t.TempDir()}, &out)
	if code != 1 || !strings.HasSuffix(out.String(), ", and the run failed\n") {
		t.Errorf("exit code %d, output:\n%s", code, out.String())
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	for _, args := range [][]string{{"-lives", "-1"}, {"-slots", "0"}, {"7"}} {
		var out bytes.Buffer
		if code := command(t.Context(), args, &out); code != 2 || out.Len() == 0 {
			t.Errorf("%v: exit code %d, output %q", args, code, out.String())
		}
	}
}
