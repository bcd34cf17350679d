package proxy

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/temporal/wire"
)

// The address must stay published until the instance is known to be gone, because withdrawing it ends every
// lease.
func TestAddressStaysPublishedUntilInstanceIsGone(t *testing.T) {
	seen := func(state string) func(*State, *wire.Claim) {
		return func(s *State, _ *wire.Claim) {
			s.Ledger[0].Seen = wire.Instance{State: state, Message: "the node is silent"}
		}
	}
	problem := func(reason string) func(*State, *wire.Claim) {
		return func(_ *State, c *wire.Claim) {
			c.Places, c.Hash, c.Problem, c.Inputs = nil, "", &wire.Problem{Reason: reason, Message: "m"}, "in2"
		}
	}
	paused := func(_ *State, c *wire.Claim) { c.Paused = true }
	typo := func(_ *State, c *wire.Claim) { c.Provider = "typo" }
	getRequested := func(s *State, _ *wire.Claim) { s.Recheck = true }
	toExternal := func(_ *State, c *wire.Claim) { *c = external().claim; c.Inputs = "in2" }
	ready := func() *world { return newProxyWorld().withInstance(wire.StateRunning).healthy(true).published() }
	readyExternal := func() *world {
		w := external().healthy(true)
		w.state.Health.Incarnation = 0
		return w.published()
	}
	const address, externalAddress = "127.64.0.1", "10.0.0.9"
	tests := []struct {
		name string
		in   *world
		// want is the phase, the host, and the Ready condition's status and reason.
		want []string
		then StepKind
	}{
		{"kept while briefly not ready", ready().with(seen(wire.StateProvisioning)), []string{"Ready", address, "True", "Provisioning"}, AwaitInstance},
		{"kept while the state is unknown", ready().with(seen(wire.StateUnknown)), []string{"Ready", address, "True", "Provisioning"}, AwaitInstance},
		{"kept while unknown and unhealthy", ready().with(seen(wire.StateUnknown)).healthy(false), []string{"Unhealthy", address, "False", "Provisioning"}, AwaitInstance},
		{"withdrawn when stopped", ready().with(seen(wire.StateStopped)), []string{"Replacing", "", "False", "Replacing"}, Delete},
		{"absent during the first boot", newProxyWorld().withInstance(wire.StateProvisioning), []string{"Provisioning", "", "False", "Provisioning"}, AwaitInstance},
		{"kept with an unknown provider", ready().with(problem(wire.ReasonUnavailable)).with(typo), []string{"Waiting", address, "True", "ProviderUnavailable"}, AwaitSignal},
		{"kept with a missing Secret", ready().with(problem(wire.ReasonCloudInit)), []string{"Ready", address, "True", "CloudInitError"}, AwaitSignal},
		{"kept with a missing Secret during a Get", ready().with(problem(wire.ReasonCredentials)).with(getRequested), []string{"Ready", address, "True", "CredentialsError"}, Get},
		{"withdrawn when stopped with a missing Secret", ready().with(problem(wire.ReasonCloudInit)).with(seen(wire.StateStopped)), []string{"Failed", "", "False", "CloudInitError"}, AwaitSignal},
		{"withdrawn when gone with a missing Secret", ready().with(problem(wire.ReasonCloudInit)).with(seen(wire.StateGone)), []string{"Failed", "", "False", "CloudInitError"}, AwaitSignal},
		{"kept while paused after a provider edit", ready().with(paused).with(moved), []string{"Ready", address, "True", "Paused"}, AwaitSignal},
		{"kept while paused after a placement edit", ready().with(paused).with(func(_ *State, c *wire.Claim) { c.Places = []string{"z2"} }), []string{"Ready", address, "True", "Paused"}, AwaitSignal},
		{"kept while paused after a switch to External", ready().with(toExternal).with(paused), []string{"Ready", address, "True", "Paused"}, AwaitSignal},
		{"kept while paused after a switch to Managed", readyExternal().with(func(_ *State, c *wire.Claim) { *c = newProxyWorld().claim }).with(paused), []string{"Ready", externalAddress, "True", "Paused"}, AwaitSignal},
		{"kept while paused after an endpoint edit", readyExternal().with(func(_ *State, c *wire.Claim) { c.Endpoint = &wire.Endpoint{Host: "10.0.0.10", Port: 1} }).with(paused), []string{"Ready", externalAddress, "True", "Paused"}, AwaitSignal},
		{"withdrawn when a paused proxy is deleted", ready().with(paused).with(beingDeleted), []string{"Deleting", "", "False", "Deleting"}, Delete},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.in.claimed()
			step := Next(tt.in.state, tt.in.claim, now)
			got := step.Status
			if step.Kind != Publish { // a Get does not publish a status first
				got = buildStatus(tt.in.state, tt.in.claim, decide(tt.in.state, tt.in.claim, now), now)
			}
			ready := condition(got.Conditions, wire.ConditionReady)
			if diff := cmp.Diff(tt.want, []string{got.Phase, got.Host, ready.Status, ready.Reason}); diff != "" {
				t.Errorf("phase, host, Ready and its reason (-want +got):\n%s", diff)
			}
			tt.in.state.Stored = got
			if then := Next(tt.in.state, tt.in.claim, now).Kind; then != tt.then {
				t.Errorf("then %s, want %s", then, tt.then)
			}
		})
	}
}
