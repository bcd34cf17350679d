//go:build soak

package ec2

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	fake "example.com/fairlead/deploy/local/fakes/ec2"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakContract(t *testing.T) {
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		a := newAccount(t, fake.Options{})
		h := accountHarness(t, a.settings())
		h.Left = a.Resources
		h.Kill = func(t *testing.T, call providertest.Call, req provider.Request, steps int) bool {
			return a.kill(t, h.New(providertest.Cluster), call, req, steps)
		}
		h.Silence = func(*testing.T, provider.ID) (string, func()) {
			a.Inject(fake.Rule{Action: "DescribeInstances", Fault: fake.Fault{Code: "Unavailable"}})
			return fake.Region, func() { a.Inject() }
		}
		return h
	})
}

// kill interrupts the call after a number of requests.
func (a account) kill(t *testing.T, p provider.Provider, call providertest.Call, req provider.Request, requests int) bool {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a.SetFaults(func(fake.Call) fake.Fault {
		if requests--; requests >= 0 {
			return fake.Fault{}
		}
		cancel()
		return fake.Fault{Code: "Unavailable"}
	})
	defer a.SetFaults(nil)
	err := call.Make(ctx, p, req)
	if err != nil && ctx.Err() == nil {
		t.Fatal(err)
	}
	return err == nil
}

// TestSoakLargePoolIsNotThrottled creates and deletes many instances at once, with the default settings.
func TestSoakLargePoolIsNotThrottled(t *testing.T) {
	instances := testutil.PickSize(30, 200)
	a := newAccount(t, fake.Options{Boot: 5 * time.Second, Shutdown: 5 * time.Second, Throttle: true})
	b := build(t, providertest.Cluster, a.Settings())
	for _, call := range []providertest.Call{providertest.Create, providertest.Delete} {
		begin := time.Now()
		var calls sync.WaitGroup
		for i := range instances {
			calls.Go(func() {
				req := a.request(fmt.Sprint(i))
				err := provider.ErrBusy
				for errors.Is(err, provider.ErrBusy) {
					err = call.Make(t.Context(), b, req)
				}
				// Poll as the workflow does.
				err = errors.Join(err, poll(t.Context(), "the instance", func() (bool, error) {
					inst, err := b.Get(t.Context(), req.ID)
					if errors.Is(err, provider.ErrNotFound) && call == providertest.Delete {
						return true, nil
					}
					return inst.State == provider.Running && call == providertest.Create, err
				}))
				if err != nil {
					t.Errorf("%s %d: %v", call, i, err)
				}
			})
		}
		calls.Wait()
		t.Logf("%s: %s, %d resources, requests so far: %v", call, time.Since(begin).Round(time.Second), len(a.Resources()), a.Counts())
	}

	if counts := a.Counts(); counts["throttled"] > 0 || counts["RunInstances"] != instances || len(a.Resources()) > 0 {
		t.Errorf("requests = %v and resources = %q, want %d launches, none throttled and nothing left", counts, a.Resources(), instances)
	}
}
