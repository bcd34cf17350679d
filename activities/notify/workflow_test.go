package notify

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/temporalui"
)

func TestANotificationNamesOnlyItsOwnOperation(t *testing.T) {
	const sync = "addon/web/sync/7-a"

	failedAfter := func(outcome addons.Outcome) addons.AddonStatus {
		return addons.AddonStatus{Phase: addons.PhaseError, Operation: sync, History: []addons.HistoryEntry{{Workflow: sync, Outcome: outcome}}}
	}
	rolledBack := addons.AddonStatus{Phase: addons.PhaseOutOfSync, Operation: "addon/web/rollback/8-a", Rollback: &addons.RollbackStatus{Revision: 1}}

	for name, test := range map[string]struct {
		status   addons.AddonStatus
		ui, want string
	}{
		"failed sync":   {failedAfter(addons.OutcomeFailed), "https://ui/", " · workflow <https://ui/namespaces/prod/workflows/addon%2Fweb%2Fsync%2F7-a|addon/web/sync/7-a>"},
		"failed render": {failedAfter(addons.OutcomeSucceeded), "https://ui/", ""},
		"without a UI":  {rolledBack, "", " · workflow `addon/web/rollback/8-a`"},
	} {
		w := newWorld(t, &addons.Addon{ObjectMeta: named, Status: test.status})
		w.monitor.TemporalUI = temporalui.UI{URL: test.ui, Namespace: "prod"}

		if err := w.monitor.Check(t.Context()); err != nil || len(w.sent) != 1 {
			t.Fatalf("%s: sent %+v (%v), want one notification", name, w.sent, err)
		}

		if _, got, _ := strings.Cut(slackMessageOf(w.sent[0].Notification).Text, "|Open in Fairlead>"); got != test.want {
			t.Errorf("%s: the message ends with %q, want %q", name, got, test.want)
		}
	}
}
