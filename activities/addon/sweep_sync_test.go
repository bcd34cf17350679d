package addon_test

import (
	"errors"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/temporal/outcome"
)

func TestSweepSignalsAnUnfinishedSyncOnlyForNewContent(t *testing.T) {
	var (
		alone      = addons.SyncProgress{Hash: "c1", Render: "r1"}
		beside     = addons.SyncProgress{Hash: "c1", Render: "r1", Next: "rev2", NextHash: "c2"}
		besideTypo = addons.SyncProgress{Hash: "c1", Render: "r1", Next: "rev2"}

		broken = func(hash, revision string) error {
			return &outcome.UnplannedError{Hash: hash, Revision: revision, Err: errors.New("typo")}
		}
	)

	for name, test := range map[string]struct {
		sync     addons.SyncProgress
		content  string
		err      error
		signaled bool
	}{
		"the same content":            {sync: alone, content: "c1"},
		"a fix":                       {sync: alone, content: "c2", signaled: true},
		"a change that is shown":      {sync: beside, content: "c2"},
		"a further change":            {sync: beside, content: "c3", signaled: true},
		"a revert":                    {sync: beside, content: "c1", signaled: true},
		"a typo":                      {sync: alone, err: broken("x", "rev2"), signaled: true},
		"a typo that is shown":        {sync: besideTypo, err: broken("x", "rev2")},
		"a further typo":              {sync: besideTypo, err: broken("y", "rev3"), signaled: true},
		"the revert of a typo":        {sync: besideTypo, content: "c1", signaled: true},
		"an outage":                   {sync: alone, err: errors.New("connection refused")},
		"an error in the sync's plan": {sync: alone, err: broken("c1", "rev1")},
	} {
		for _, phase := range []addons.Phase{addons.PhaseSyncing, addons.PhasePending} {
			l := &fakePreviewer{fail: map[string]error{"web": test.err}}
			if test.err == nil {
				l.results = map[string]*preview.Preview{"web": observed(func(l *preview.Preview) { l.Render.Content = test.content })}
			}

			s, w := sweepOf(t, l, []*addons.Addon{syncedAddon("web", inPhase(phase), func(a *addons.Addon) { a.Status.Sync = &test.sync })})
			run(t, s)

			if got := len(w.drain()) > 0; got != test.signaled {
				t.Errorf("%s while %s: signaled = %t, want %t", name, phase, got, test.signaled)
			}
		}
	}
}
