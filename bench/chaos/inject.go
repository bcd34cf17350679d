package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// attributeScriptID is the Proxy attribute that holds the script ID, such as "12.1" for the first Proxy of test
// case 12. This ID and the random seed determine which faults the Proxy gets.
const attributeScriptID = "chaos"

// injectedPermanent is the message of an injected permanent error.
const injectedPermanent = "injected: not allowed"

// exitCrashed is the exit code of a worker after faultCrash.
const exitCrashed = 86

// injector wraps a provider and injects faults drawn from the seed.
type injector struct {
	provider.Provider
	name  string // the provider's name in the providers file
	seed  uint64
	calls *callLog
	// live is an uncached client.
	live client.Reader
	// margin is the minimum time between the start of a delayed call (see runDelayed) and the call's deadline.
	margin time.Duration

	mu   sync.Mutex
	last provider.Listing
}

// Unwrap exposes the optional interfaces of the real provider. Calls through them, such as DeleteRetaining,
// bypass the injector.
func (p *injector) Unwrap() provider.Provider { return p.Provider }

// begin logs the call and injects the faults that precede it: a delay or a rejection.
func (p *injector) begin(ctx context.Context, c call) (call, error) {
	c, err := p.calls.begin(p.seed, c)
	if err != nil {
		return c, err
	}
	switch c.Fault {
	case faultSlow:
		if sleep(ctx, c.Delay/4) != nil {
			err = fmt.Errorf("injected: too slow: %w: %w", ctx.Err(), provider.ErrTransient)
		}
	case faultBusy:
		err = fmt.Errorf("injected: the queue is full: %w", provider.ErrBusy)
	case faultQuota:
		err = fmt.Errorf("injected: quota exceeded: %w", provider.ErrQuotaExceeded)
	case faultPermanent:
		err = fmt.Errorf("%s: %w", injectedPermanent, provider.ErrPermanent)
	case faultRefused:
		err = fmt.Errorf("injected: connection refused: %w", provider.ErrTransient)
	}
	return c, err
}

// after injects the faults that follow a call: a crash or a lost reply.
func (p *injector) after(c call, err error) error {
	switch c.Fault {
	case faultCrash:
		c.Note = fmt.Sprintf(" (result: %v)", err)
		_ = p.calls.followUp(c) // if this log write fails, at worst the fault is reported as never fired
		os.Exit(exitCrashed)
	case faultReplyLost:
		return fmt.Errorf("injected: connection reset: %w", provider.ErrTransient)
	}
	return err
}

// runDelayed makes a provider call in the background after c.Delay, to simulate a request that takes effect late.
// It shortens the delay if necessary to meet the deadline of ctx. If the worker dies during the delay, the call is
// never made.
func (p *injector) runDelayed(ctx context.Context, c call, do func(context.Context) error) {
	wait := c.Delay
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(wait + time.Minute)
	}
	wait = min(wait, time.Until(deadline)-p.margin)
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	go func() {
		defer cancel()
		if sleep(ctx, wait) != nil || ctx.Err() != nil {
			return
		}
		err := do(ctx)
		c.Note = fmt.Sprintf(" (landed %s late: %v)", wait, err)
		_ = p.calls.followUp(c) // if this log write fails, at worst the fault is reported as never fired
	}()
}

// Create calls the provider's Create with fault injection.
func (p *injector) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	c, err := p.begin(ctx, call{Instance: req.Name, Who: req.Spec.Attributes[attributeScriptID], Method: methodCreate})
	if err != nil {
		return provider.Instance{}, err
	}
	if c.Fault == faultLandsLate {
		p.runDelayed(ctx, c, func(ctx context.Context) error {
			_, err := p.create(ctx, c, req)
			return err
		})
		return provider.Instance{}, fmt.Errorf("injected: no response: %w", provider.ErrTransient)
	}
	inst, err := p.create(ctx, c, req)
	if err := p.after(c, err); err != nil {
		return provider.Instance{}, err
	}
	return inst, nil
}

func (p *injector) create(ctx context.Context, c call, req provider.Request) (provider.Instance, error) {
	entry := crawl.InstanceRecord{Provider: p.name, Place: req.Place, Name: req.Name, Incarnation: req.Incarnation}
	var err error
	if c.Wrong, err = p.checkLedger(ctx, req, entry); err != nil {
		c.Unchecked = &entry
	}
	if c.isFollowUp() {
		if err := p.calls.followUp(c); err != nil {
			return provider.Instance{}, err
		}
	}
	return p.Provider.Create(ctx, req)
}

// checkLedger verifies that the ledger, the Proxy's status.instances, records the instance that is about to be
// created, with an attemptUntil no earlier than the call's deadline. It returns a description of the violation, or
// "". It returns an error if the API server is unavailable.
func (p *injector) checkLedger(ctx context.Context, req provider.Request, entry crawl.InstanceRecord) (string, error) {
	ref := wire.ProxyRef{Namespace: req.Owner.Namespace, Name: req.Owner.Name, UID: req.Owner.UID}
	e, problem, err := inLedger(ctx, p.live, ref, entry)
	switch {
	case err != nil:
		return "", err
	case problem != "":
		return fmt.Sprintf("incarnation %d is created, but %s", entry.Incarnation, problem), nil
	case e == nil: // the Proxy has the skip-cleanup annotation, so inLedger did not look for the entry
		return "", nil
	}
	if deadline, _ := ctx.Deadline(); e.AttemptUntil == nil || e.AttemptUntil.Time.Before(deadline) {
		return fmt.Sprintf("an attempt may run until %s, but attemptUntil is %v", deadline.Format(time.TimeOnly), e.AttemptUntil), nil
	}
	return "", nil
}

// Get calls the provider's Get with fault injection.
func (p *injector) Get(ctx context.Context, id provider.ID) (provider.Instance, error) {
	c, err := p.begin(ctx, call{Instance: id.Name, Method: methodGet})
	if err != nil {
		return provider.Instance{}, err
	}
	if c.Fault == faultNotFound {
		return provider.Instance{}, fmt.Errorf("injected: instance %s: %w", id.Name, provider.ErrNotFound)
	}
	i, err := p.Provider.Get(ctx, id)
	if err == nil && i.State == provider.Halted {
		c.Fault, c.Note = faultHalted, " (Create starts it again)"
		_ = p.calls.followUp(c) // if this log write fails, at worst the fault is reported as never fired
	}
	return i, err
}

// Delete calls the provider's Delete with fault injection.
func (p *injector) Delete(ctx context.Context, id provider.ID) error {
	c, err := p.begin(ctx, call{Instance: id.Name, Method: methodDelete})
	if err != nil {
		return err
	}
	switch _, retains := provider.As[provider.Retainer](p); {
	case retains:
		// Skip the two faults below, which report success before anything is deleted. A Retainer's Delete must
		// not report success until it has released its resources, such as a static address.
	case c.Fault == faultIgnored:
		return nil
	case c.Fault == faultLandsLate:
		p.runDelayed(ctx, c, func(ctx context.Context) error { return p.Provider.Delete(ctx, id) })
		return nil
	}
	return p.after(c, p.Provider.Delete(ctx, id))
}

// Disown calls the provider's Disown with fault injection.
func (p *injector) Disown(ctx context.Context, id provider.ID) error {
	c, err := p.begin(ctx, call{Instance: id.Name, Method: methodDisown})
	if err != nil {
		return err
	}
	return p.after(c, p.Provider.Disown(ctx, id))
}

// List calls the provider's List with fault injection.
func (p *injector) List(ctx context.Context) (provider.Listing, error) {
	c, err := p.begin(ctx, call{Instance: p.name, Who: p.name, Method: methodList})
	if err != nil {
		return provider.Listing{}, err
	}
	l, err := p.Provider.List(ctx)
	if err != nil {
		return l, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	was := p.last
	p.last = l
	switch c.Fault {
	case faultStale:
		return was, nil
	case faultPartial:
		return provider.Listing{Instances: l.Instances[:len(l.Instances)/2], Incomplete: map[string]string{"local": "injected: no response"}}, nil
	}
	return l, nil
}
