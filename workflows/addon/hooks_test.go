package addon

import (
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/temporal/wire"
)

func TestFixOfAnInstallSkipsTheHooksThatAreDone(t *testing.T) {
	o := newFake()
	o.hooks = slices.Clone(jobs[:3])
	o.hooks[0].Done = true
	o.hooks[2].Done = true
	o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonSynced)

	if len(o.ran) != 1 || len(o.hookRuns) != 1 || o.hookRuns[0].Name != "migrate" {
		t.Errorf("the hooks %q ran, with the results %+v; want only migrate", o.ran, o.hookRuns)
	}
}

func TestStatusSaysWhyAHookDoesNotRun(t *testing.T) {
	var calls []wire.AddonHookInput

	o, state := beforeUpgrade(t)
	o.hooks = jobs[1:2]
	results := []wire.AddonHookResult{{Stuck: new("no image")}, {Stuck: new("")}, {}}
	o.hook = func(in wire.AddonHookInput) wire.AddonHookResult {
		calls = append(calls, in)

		return results[len(calls)-1]
	}
	o.runOnce(t, state, wake)

	const hook = "Syncing: hook 1 of 1, pre-upgrade Job migrate"

	deadline := calls[0].Began.Add(time.Minute).UTC().Format(time.RFC3339)
	want := []string{hook + "; then 1 objects", hook + " is not running (no image), and times out at " + deadline + "; then 1 objects", hook + "; then 1 objects"}

	if got := slices.DeleteFunc(o.statuses, func(s string) bool { return !strings.HasPrefix(s, hook) }); !slices.Equal(got, want) {
		t.Errorf("statuses = %q, want %q", got, want)
	}

	if last := calls[2]; !last.Began.Equal(calls[0].Began) || last.Run != calls[0].Run || !last.Continues || len(o.hookRuns) != 1 {
		t.Errorf("calls = %+v with the results %+v, want one run with one start", calls, o.hookRuns)
	}
}
