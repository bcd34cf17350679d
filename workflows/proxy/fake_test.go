package proxy

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/temporal/wire"
)

// fake implements the workflow's activities for one Proxy and its provider.
type fake struct {
	mu       sync.Mutex
	claim    wire.Claim
	released bool
	left     []wire.Abandoned // set on release
	instance *wire.Instance
	calls    []string
	// phases lists every published phase, including brief ones.
	phases []string
	// hosts are the addresses of successive instances. The default is 127.64.0.1.
	hosts []string
	// bans is the API's count of ban reports.
	bans int
	// ended is the API's count of the leases that the deletion has ended.
	ended wire.EndedLeases
	// busy denies replacement turns.
	busy bool
	// inputs holds the inputs of the provider calls, by activity.
	inputs map[string][]wire.InstanceInput
	// booting keeps new instances without an address.
	booting bool
	// retains makes the provider report that it retains a deleted instance's resources.
	retains bool
	// fail, if set, is called before each activity.
	fail func(activity string) error
}

func newFake() *fake {
	return &fake{claim: newProxyWorld().claim, inputs: map[string][]wire.InstanceInput{}}
}

func (o *fake) do(name string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.calls = append(o.calls, name)
	if o.fail != nil {
		return o.fail(name)
	}
	return nil
}

// registry is a worker or a test environment.
type registry interface {
	RegisterActivityWithOptions(fn any, options activity.RegisterOptions)
}

func (o *fake) register(env registry) {
	add := func(name string, fn any) {
		env.RegisterActivityWithOptions(fn, activity.RegisterOptions{Name: name})
	}
	add(wire.ActivityClaim, func(_ context.Context, _ wire.ProxyRef) (wire.Claim, error) {
		err := o.do(wire.ActivityClaim)
		o.mu.Lock()
		defer o.mu.Unlock()

		return o.claim, err
	})
	add(wire.ActivityWake, func(context.Context, wire.ProxyRef) error { return o.do(wire.ActivityWake) })
	add(wire.ActivityPublish, func(ctx context.Context, in wire.PublishInput) error {
		if err := o.do(wire.ActivityPublish); err != nil {
			return err
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		// A canceled attempt can arrive late. The real activity fences it in the same way.
		if in.Status.Sequence <= o.claim.Stored.Sequence && !reflect.DeepEqual(in.Status, o.claim.Stored) {
			return failure(wire.FailureSuperseded, true)
		}
		o.claim.Stored, o.phases = in.Status, append(o.phases, in.Status.Phase)

		if info := activity.GetInfo(ctx); wire.IsOperation(info.WorkflowType.Name) {
			o.claim.Operation = info.WorkflowExecution.ID
		}

		return nil
	})
	add(wire.ActivityRelease, func(_ context.Context, in wire.ReleaseInput) error {
		o.mu.Lock()
		o.released, o.left = true, in.Left
		o.mu.Unlock()
		return o.do(wire.ActivityRelease)
	})
	add(wire.ActivityDrained, func(context.Context, wire.DrainInput) error { return o.do(wire.ActivityDrained) })
	add(wire.ActivityEndedLeases, func(context.Context, wire.ProxyRef) (wire.EndedLeases, error) {
		err := o.do(wire.ActivityEndedLeases)

		o.mu.Lock()
		defer o.mu.Unlock()

		return o.ended, err
	})
	add(wire.ActivityBans, func(_ context.Context, in wire.BansInput) (wire.Bans, error) {
		if err := o.do(wire.ActivityBans); err != nil {
			return wire.Bans{}, err
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if at := (wire.Endpoint{Host: o.claim.Stored.Host, Port: o.claim.Stored.Port}); at != in.Address {
			return wire.Bans{}, fmt.Errorf("asked about %v, the proxy is at %v", in.Address, at)
		}
		return wire.Bans{Count: o.bans}, nil
	})
	add(wire.ActivityReplace, func(_ context.Context, in wire.ReplaceInput) error {
		err := o.do(wire.ActivityReplace)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.claim.Replace, o.claim.Inputs = in.Value, in.Value
		return err
	})
	add(wire.ActivityTurn, func(_ context.Context, in wire.TurnInput) (bool, error) {
		err := o.do(wire.ActivityTurn)
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.busy && in.Wait {
			err = failure(wire.FailureNotYet, false)
		}
		return !o.busy, err
	})
	call := func(name string, effect func(in wire.InstanceInput) wire.Instance) {
		add(name, func(_ context.Context, in wire.InstanceInput) (wire.Instance, error) {
			o.mu.Lock()
			o.inputs[name] = append(o.inputs[name], in)
			o.mu.Unlock()
			if err := o.do(name); err != nil {
				return wire.Instance{}, err
			}
			o.mu.Lock()
			defer o.mu.Unlock()
			return effect(in), nil
		})
	}
	get := func(wire.InstanceInput) wire.Instance {
		if o.instance == nil {
			return wire.Instance{State: wire.StateGone, Attempt: 1, Retains: o.retains}
		}
		return *o.instance
	}
	call(wire.ActivityCreate, func(wire.InstanceInput) wire.Instance {
		if o.instance == nil {
			o.instance = &wire.Instance{State: wire.StateRunning, ProviderID: "id", Host: "127.64.0.1", Port: 3128, Attempt: 1}
			if o.booting {
				o.instance = &wire.Instance{State: wire.StateProvisioning, Message: "waiting for DHCP", Attempt: 1}
			} else if len(o.hosts) > 0 {
				o.instance.Host, o.hosts = o.hosts[0], o.hosts[1:]
			}
		}
		return *o.instance
	})
	call(wire.ActivityPrepare, get)
	call(wire.ActivityGet, get)
	call(wire.ActivityAwaitInstance, get)
	call(wire.ActivityAwaitDeletion, get)
	call(wire.ActivityDisown, get)
	call(wire.ActivityDelete, func(wire.InstanceInput) wire.Instance {
		o.instance = nil
		return wire.Instance{Attempt: 1}
	})
}
