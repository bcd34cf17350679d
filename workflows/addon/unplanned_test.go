package addon

import (
	"testing"

	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/temporal/wire"
)

// unplannable fails each preview for the given content. "" is a failure to fetch.
func unplannable(content string) func(string) error {
	return func(name string) error {
		if name != previewed {
			return nil
		}

		return temporal.NewNonRetryableApplicationError("no plan", wire.FailurePermanent, nil, wire.FailureDetail{Change: wire.AddonChange{Hash: content}})
	}
}

func TestEachChangeWithoutAPlanFailsOnce(t *testing.T) {
	o := newFake()
	o.claim.Spec = "a"
	state := o.runOnce(t, nil, nil)

	for _, step := range []struct {
		name, spec string
		fail       func(string) error
		rows       int
	}{
		{"an outage", "a", unplannable(""), 0},
		{"an edit during the outage", "b", unplannable(""), 1},
		{"its retry", "b", unplannable(""), 0},
		{"a bad commit", "b", unplannable("v2"), 1},
		{"another outage", "b", unplannable(""), 0},
		{"the same commit", "b", unplannable("v2"), 0},
		{"another bad commit", "b", unplannable("v3"), 1},
		{"its revert", "b", nil, 0},
		{"the revert of the revert", "b", unplannable("v3"), 1},
	} {
		want := len(o.history) + step.rows
		o.claim.Spec = step.spec
		o.claim.Inputs = step.name
		o.fail = step.fail
		state = o.runOnce(t, state, wake)

		if len(o.history) != want || wire.OperationNumber(o.claim.Operation) != want {
			t.Fatalf("after %s: operation %s and history %+v, want %d of each", step.name, o.claim.Operation, o.history, want)
		}
	}
}

func TestOutageAfterATerminationIsNotAChange(t *testing.T) {
	o := newFake()
	o.claim.Spec = "a"
	o.runOnce(t, nil, nil)
	o.fail = unplannable("")
	o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonError)

	if len(o.history) != 1 {
		t.Errorf("history = %+v, want only the install", o.history)
	}
}
