package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// setBanLimit sets a limit of five ban reports, the API's count, and the addresses of successive instances.
func (p *player) setBanLimit(bans int, hosts ...string) {
	p.claim.Bans = &wire.BanLimit{Count: 5, Window: 10 * time.Minute}
	p.bans, p.hosts = bans, hosts
}

// banScenarios cover addresses that targets have banned.
var banScenarios = map[string]func(p *player){
	"banned": func(p *player) {
		p.setBanLimit(4, "127.64.0.1", "127.64.0.2")
		p.claim.DrainTimeout = time.Hour
		failActivities(map[string]error{wire.ActivityDrained: failure(wire.FailureNotYet, false)})(p.fake)
		p.start(nil)
		p.makeReady()
		p.Signal(wire.SignalLease, nil)
		p.until("the API is queried", func(o *fake) bool { return count(o.calls, wire.ActivityBans) > 0 })
		p.mu.Lock()
		p.bans = 5
		p.mu.Unlock()
		p.Signal(wire.SignalLease, nil)
		p.awaitStatus(wire.PhaseDraining, wire.ReasonBanned)
		p.mu.Lock()
		p.fail = nil
		p.mu.Unlock()
		p.Signal(wire.SignalLease, nil)
		p.until("the other address", func(o *fake) bool { return o.claim.Stored.Host == "127.64.0.2" })
		p.makeReady()
	},
	"banned-and-given-the-same-address": func(p *player) {
		p.setBanLimit(5)
		p.start(nil)
		p.makeReady()
		p.Signal(wire.SignalLease, nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonSameAddress)
		p.signalHealth(true)
		p.awaitStatus(wire.PhaseReady, wire.ReasonSameAddress)
		p.Signal(wire.SignalLease, nil)
		p.change(func(o *fake) { o.hosts, o.claim.Replace, o.claim.Inputs = []string{"127.64.0.2"}, "by hand", "in2" })
		p.until("the other address", func(o *fake) bool { return o.claim.Stored.Host == "127.64.0.2" })
	},
	"banned-as-the-api-is-away": func(p *player) {
		p.setBanLimit(5, "127.64.0.1", "127.64.0.2")
		failActivities(map[string]error{wire.ActivityBans: failure(wire.FailureNotYet, false)})(p.fake)
		p.start(nil)
		p.makeReady()
		p.Signal(wire.SignalLease, nil)
		p.until("the API is queried", func(o *fake) bool { return count(o.calls, wire.ActivityBans) > 1 })
		p.signalHealth(false)
		p.awaitStatus(wire.PhaseUnhealthy, wire.ReasonCreated)
		p.mu.Lock()
		p.fail = nil
		p.mu.Unlock()
		p.until("the other address", func(o *fake) bool { return o.claim.Stored.Host == "127.64.0.2" })
	},
	"banned-and-External": func(p *player) {
		p.claim = external().claim
		p.setBanLimit(5)
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonExternal)
		p.Signal(wire.SignalLease, nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonBanned)
		p.change(func(o *fake) {
			o.claim.Endpoint, o.claim.Inputs = &wire.Endpoint{Host: "10.0.0.10", Port: 8080}, "in2"
			o.bans = 0 // bans are counted per address
		})
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonExternal)
	},
	"hints-for-nothing": func(p *player) {
		p.start(nil)
		p.makeReady()
		for range 3 {
			p.Signal(wire.SignalLease, nil)
			p.Idle()
		}
		p.change(func(o *fake) { o.claim.Inputs = "in2" })
		p.until("the edit", func(o *fake) bool { return o.claim.Stored.ObservedInputs == "in2" })
	},
}
