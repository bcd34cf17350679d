package proxy

import (
	"slices"

	"example.com/fairlead/temporal/wire"
)

// failureScenarios cover failures of a running instance and failures to create one.
var failureScenarios = map[string]func(p *player){
	"unhealthy-and-back": func(p *player) {
		p.start(nil)
		p.makeReady()
		p.signalHealth(false)
		p.awaitStatus(wire.PhaseUnhealthy, wire.ReasonCreated)
		p.signalHealth(true)
		p.awaitStatus(wire.PhaseReady, wire.ReasonCreated)
	},
	"silent-for-a-while": func(p *player) {
		p.start(nil)
		p.makeReady()
		p.setInstanceState(wire.StateUnknown)
		p.awaitStatus(wire.PhaseReady, wire.ReasonProvisioning)
		p.signalHealth(false)
		p.awaitStatus(wire.PhaseUnhealthy, wire.ReasonProvisioning)
		p.setInstanceState(wire.StateRunning)
		p.awaitStatus(wire.PhaseUnhealthy, wire.ReasonCreated)
	},
	"not-found-though-it-is-there": func(p *player) {
		p.start(nil)
		p.makeReady()
		p.mu.Lock()
		there := p.instance
		p.instance = nil
		p.fail = func(activity string) error { // called with p.mu held
			if activity == wire.ActivityAwaitDeletion {
				p.instance = there
			}
			return nil
		}
		p.mu.Unlock()
		p.Signal(wire.SignalObserved, nil)
		p.until("phase Replacing", func(o *fake) bool { return slices.Contains(o.phases, wire.PhaseReplacing) })
		p.awaitStatus(wire.PhaseReady, wire.ReasonCreated)
	},
	"without-its-secret": func(p *player) {
		p.claim.Problem = &wire.Problem{Reason: wire.ReasonCloudInit, Message: "no Secret x"}
		p.start(nil)
		p.awaitStatus(wire.PhaseFailed, wire.ReasonCloudInit)
		p.change(func(o *fake) { o.claim.Problem, o.claim.Inputs = nil, "in2" })
		p.makeReady()
		p.change(func(o *fake) {
			o.claim.Problem, o.claim.Inputs = &wire.Problem{Reason: wire.ReasonCredentials, Message: "no Secret y"}, "in3"
		})
		p.awaitStatus(wire.PhaseReady, wire.ReasonCredentials)
		p.setInstanceState(wire.StateStopped)
		p.awaitStatus(wire.PhaseFailed, wire.ReasonCredentials)
		p.change(func(o *fake) { o.claim.Problem, o.claim.Inputs = nil, "in4" })
		p.makeReady()
	},
	"failing-for-a-while": func(p *player) {
		failActivities(map[string]error{wire.ActivityCreate: failure(wire.FailureTransient, false)})(p.fake)
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonTransient)
		p.mu.Lock()
		p.fail = nil
		p.mu.Unlock()
		p.makeReady()
	},
	"of-an-unknown-provider-for-a-while": func(p *player) {
		p.start(nil)
		p.makeReady()
		provider := p.claim.Provider
		p.change(func(o *fake) {
			o.claim.Provider, o.claim.Problem, o.claim.Inputs = "typo", &wire.Problem{Reason: wire.ReasonUnavailable, Message: "unknown provider typo"}, "in2"
		})
		p.awaitStatus(wire.PhaseWaiting, wire.ReasonUnavailable)
		p.change(func(o *fake) { o.claim.Provider, o.claim.Problem, o.claim.Inputs = provider, nil, "in3" })
		p.awaitStatus(wire.PhaseReady, wire.ReasonCreated)
	},
}
