package proxy

import (
	"slices"
	"strings"

	"example.com/fairlead/temporal/wire"
)

// wantOperations has the operations of some scenarios.
var wantOperations = map[string]string{
	"unhealthy-and-back":                   "create Completed",
	"silent-for-a-while":                   "create Completed",
	"not-found-though-it-is-there":         "create Completed, replace Canceled",
	"without-its-secret":                   "create Completed, replace Completed",
	"failing-for-a-while":                  "create Failed, create Completed",
	"never-healthy":                        "create Failed",
	"first-probe-passes":                   "create Completed, delete Completed",
	"first-probe-fails":                    "create Failed, replace Completed",
	"first-probe-is-late-and-inconclusive": "create Completed",
	"first-probe-never-comes":              "create Completed",
	"banned-during-the-first-publish":      "",
	"replacement-fails-and-is-retried":     "create Completed, replace Failed, replace Completed, delete Completed",
	"deleted-during-a-drain":               "create Completed, replace Canceled, delete Completed",
	"operation-canceled":                   "create Completed, replace Canceled, replace Completed",
	"parent-terminated":                    "create Completed, replace Canceled, replace Completed",
}

var operationScenarios = map[string]func(p *player){
	"replacement-fails-and-is-retried": func(p *player) {
		p.startDrain()
		p.change(failActivities(map[string]error{wire.ActivityCreate: failure(wire.FailureQuota, false)}))
		p.until("some retries", func(o *fake) bool { return len(o.inputs[wire.ActivityCreate]) > 4 })
		p.until("the status names the retries", func(o *fake) bool { return o.claim.Operation == p.operationID(wire.WorkflowProxyReplace, 3) })
		p.change(failActivities(nil))
		p.makeReady()
		p.change(func(o *fake) { o.claim.Deleting = true })
		p.Ended()
	},
	"deleted-during-a-drain": func(p *player) {
		p.startDrain()
		p.change(func(o *fake) { o.claim.Deleting = true })
		p.Ended()
	},
	"operation-canceled": func(p *player) {
		id := p.startDrain()
		if err := p.Client.CancelWorkflow(p.T.Context(), id, ""); err != nil {
			p.T.Fatal(err)
		}

		p.until("the status says what happens next", func(o *fake) bool {
			c := condition(o.claim.Stored.Conditions, wire.ConditionProvisioned)

			return o.claim.Stored.Host != "" && strings.Contains(c.Message, id+" was canceled in Temporal; the work resumes at")
		})
		p.finishReplacement()
	},
	"parent-terminated": func(p *player) {
		p.startDrain()

		if err := p.Client.TerminateWorkflow(p.T.Context(), p.Name, "", "test"); err != nil {
			p.T.Fatal(err)
		}

		p.until("the child's request for a new parent", func(o *fake) bool { return slices.Contains(o.calls, wire.ActivityWake) })
		p.start(nil)
		p.finishReplacement()
	},
}

// startDrain creates a proxy, and starts a replacement that waits for a lease. It returns the replacement's ID.
func (p *player) startDrain() string {
	p.claim.DrainTimeout = quietWindow
	failActivities(map[string]error{wire.ActivityDrained: failure(wire.FailureNotYet, false)})(p.fake)
	p.start(nil)
	p.makeReady()
	p.change(func(o *fake) { o.claim.Replace = "now" })
	p.until("the drain", func(o *fake) bool { return slices.Contains(o.calls, wire.ActivityDrained) })

	return p.operationID(wire.WorkflowProxyReplace, 2)
}

func (p *player) finishReplacement() {
	p.change(failActivities(nil))
	p.makeReady()
	p.until("one new instance", func(o *fake) bool { return len(o.inputs[wire.ActivityCreate]) == 2 && len(o.claim.Stored.Ledger) == 1 })
}
