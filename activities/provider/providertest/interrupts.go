package providertest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/secrets"
)

// timeouts lists the deadlines with which the tests interrupt a call. They range from zero to about the time that
// the call needs to finish.
var timeouts = []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 80 * time.Millisecond}

func testInterruptedCreate(t *testing.T, h Harness) {
	req := h.Request(Cluster, "a")
	for _, timeout := range timeouts {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := h.New(Cluster).Create(ctx, req)
		cancel()
		if class := provider.Class(err); err != nil && !h.retryable(err) {
			t.Errorf("a create that is interrupted after %s has class %v: %v", timeout, class, err)
		}
		p := h.New(Cluster) // simulates a restart
		if inst := h.create(t, p, req); inst.Owner != req.Owner {
			t.Errorf("interrupted after %s, the next create returned %+v", timeout, inst)
		}
		if l := list(t, p); len(l) != 1 {
			t.Errorf("interrupted after %s, there are %d instances: %+v", timeout, len(l), l)
		}
		remove(t, p, req.ID)
	}
}

func testInterruptedDelete(t *testing.T, h Harness) {
	req := h.Request(Cluster, "a")
	for _, timeout := range timeouts {
		p := h.New(Cluster)
		h.create(t, p, req)
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		err := p.Delete(ctx, req.ID)
		cancel()
		if class := provider.Class(err); err != nil && !h.retryable(err) {
			t.Errorf("a delete that is interrupted after %s has class %v: %v", timeout, class, err)
		}
		remove(t, h.New(Cluster), req.ID)
		if l := list(t, h.New(Cluster)); len(l) != 0 {
			t.Errorf("interrupted after %s, the list still shows %+v", timeout, l)
		}
	}
}

// retryable reports whether err is a valid result of an interrupted call. ErrTransient is always valid. ErrBusy,
// which means that an operation is still running, is valid only for an AsyncCreator.
func (h Harness) retryable(err error) bool {
	_, async := provider.As[provider.AsyncCreator](h.New(Cluster))
	return errors.Is(provider.Class(err), provider.ErrTransient) || async && errors.Is(err, provider.ErrBusy)
}

// Call is a provider method during which the caller may be killed.
type Call string

// The calls that consist of several steps.
const (
	Create Call = "create"
	Delete Call = "delete"
)

// Make invokes the method on p.
func (c Call) Make(ctx context.Context, p provider.Provider, req provider.Request) error {
	if c == Delete {
		return p.Delete(ctx, req.ID)
	}
	_, err := p.Create(ctx, req)
	return err
}

// requestWithLogin returns a request with credentials, which some backends store separately from the instance.
func (h Harness) requestWithLogin() provider.Request {
	req := h.Request(Cluster, "a")
	req.Credentials = &secrets.Credentials{Username: "crawler", Password: "canary"}
	return req
}

// testKilledCreate checks that a Create after a restart completes an interrupted one.
func testKilledCreate(t *testing.T, h Harness) {
	req := h.requestWithLogin()
	h.create(t, h.New(Cluster), req)
	wantResources := len(h.Left())
	remove(t, h.New(Cluster), req.ID)
	for steps, finished := 0, false; !finished; steps++ {
		finished = h.Kill(t, Create, req, steps)
		p := h.New(Cluster)
		eventually.Until(t, "the next create succeeds", func() bool { // retry, because a process that the killed call launched may still be starting
			_, err := p.Create(t.Context(), req)
			if err != nil && !errors.Is(provider.Class(err), provider.ErrTransient) {
				t.Fatalf("killed after %d steps, the next create has class %v: %v", steps, provider.Class(err), err)
			}
			return err == nil
		})
		if inst := h.create(t, p, req); inst.Owner != req.Owner {
			t.Errorf("killed after %d steps, the next create returned %+v", steps, inst)
		}
		if l := list(t, p); len(l) != 1 {
			t.Errorf("killed after %d steps, there are %d instances: %+v", steps, len(l), l)
		}
		eventually.Until(t, fmt.Sprintf("killed after %d steps and retried, the backend has all resources of one instance", steps), func() bool {
			return len(h.Left()) == wantResources
		})
		remove(t, p, req.ID)
		h.awaitEmpty(t, steps)
	}
}

func testKilledCreateDeleted(t *testing.T, h Harness) {
	req := h.requestWithLogin()
	for steps, finished := 0, false; !finished; steps++ {
		finished = h.Kill(t, Create, req, steps)
		remove(t, h.New(Cluster), req.ID)
		h.awaitEmpty(t, steps)
	}
}

func testKilledDelete(t *testing.T, h Harness) {
	req := h.requestWithLogin()
	for steps, finished := 0, false; !finished; steps++ {
		h.create(t, h.New(Cluster), req)
		finished = h.Kill(t, Delete, req, steps)
		remove(t, h.New(Cluster), req.ID)
		h.awaitEmpty(t, steps)
	}
}

// awaitEmpty waits until the backend holds no resources of a deleted instance.
func (h Harness) awaitEmpty(t *testing.T, steps int) {
	t.Helper()
	eventually.Until(t, fmt.Sprintf("killed after %d steps and deleted, nothing is left", steps), func() bool { return len(h.Left()) == 0 })
}
