package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

const (
	crawlers  = 24
	operators = 2
	// startTimeout is how long the replicas may take to begin serving after their first start.
	startTimeout = time.Minute
)

// phase is the part of a run that tests one lease store: the file or PostgreSQL. It holds the API replicas and
// the clients that generate the load.
type phase struct {
	*run

	name     string
	replicas []*replica
	urls     []string
	ledger   *ledger
	history  *history
	crawlers []*crawler
	auditor  *operator
}

func (r *run) newPhase(name string, replicas []*replica) *phase {
	p := &phase{run: r, name: name, replicas: replicas, ledger: newLedger(r.now), history: newHistory()}
	for _, replica := range replicas {
		p.urls = append(p.urls, replica.url)
	}
	for i := range crawlers {
		p.crawlers = append(p.crawlers, p.newCrawler(i))
	}
	p.auditor = p.newOperator(0)
	return p
}

func (p *phase) newCaller(name string) *caller {
	return newCaller(p.now, tokenOf(name), p.urls, harness.NewDice(p.seed, p.name, "caller", name))
}

// execute starts the replicas and the load, injects the faults with an audit after each, and finally checks
// linearizability.
func (p *phase) execute(ctx context.Context, faults int, inject func(context.Context, int) error) error {
	defer func() {
		for _, r := range p.replicas {
			r.Kill()
		}
	}()
	for _, r := range p.replicas {
		if err := r.Start(); err != nil {
			return err
		}
	}
	up, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("no replica serves within %s of its first start", startTimeout))
	defer cancel()
	for _, url := range p.urls {
		if _, err := p.waitServing(up, url); err != nil {
			return err
		}
	}
	err := p.withGateways(ctx, func(all []*gateway) error { return p.underLoad(ctx, all, faults, inject) })
	if err != nil {
		return err
	}
	operations, undecided, v := p.history.check(p.dir, checkTimeout)
	switch {
	case v != nil:
		return p.fail(v)
	case undecided > 0:
		p.mu.Lock()
		p.result.undecided += undecided
		p.mu.Unlock()
		p.printf("%s: linearizability undecided for %d proxies: the check timed out after %s", p.name, undecided, checkTimeout)
	default:
		p.printf("%s: %d recorded operations are linearizable", p.name, operations)
	}
	return nil
}

func (p *phase) underLoad(ctx context.Context, all []*gateway, faults int, inject func(context.Context, int) error) error {
	working, end := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer end()
	work := func(do func(context.Context) *violation) {
		clients.Go(func() {
			if v := do(working); v != nil {
				p.stop(p.fail(v))
			}
		})
	}
	work(func(ctx context.Context) *violation { return p.strainGateways(ctx, all) })
	for _, c := range p.crawlers {
		work(c.work)
	}
	for i := range operators {
		work(p.newOperator(i + 1).work)
	}
	for i := range recorders {
		work(p.newRecorder(i).work)
	}
	for n := range faults {
		if err := inject(ctx, n); err != nil {
			return err
		}
		if err := p.audit(ctx); err != nil {
			return err
		}

		if n%faultsPerFreeze == 0 {
			if err := p.freeze(ctx); err != nil {
				return err
			}
		}

		if n%eraFaults == eraFaults-1 {
			p.history.nextEra()
		}
	}
	return nil
}

// audit asks each crawler to verify its leases and sessions, while p.auditor verifies the cooldowns. When all have
// finished, it checks the ledger, which combines the observations of all clients, for violations of proxy capacity
// and cooldowns.
func (p *phase) audit(ctx context.Context) error {
	var waiting sync.WaitGroup
	for _, c := range p.crawlers {
		waiting.Add(1)
		c.audits <- &waiting
	}
	if v := p.auditor.audit(ctx); v != nil && ctx.Err() == nil {
		return p.fail(v)
	}
	done := make(chan struct{})
	go func() {
		waiting.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if v := p.ledger.check(p.capacity); v != nil {
		return p.fail(v)
	}
	return nil
}

// waitServing waits until a replica grants a lease request or rejects it with no_match, and returns the time of
// that response.
func (p *phase) waitServing(ctx context.Context, url string) (time.Duration, error) {
	c := p.newCaller(nameProber)
	q := acquireRequest(acquireBody{Selector: map[string]string{attrOnly: probeProxy}, TTLSeconds: 1}, "")
	for began := p.now(); ; {
		// A short timeout keeps the measurement precise. It grows so that a slow machine eventually succeeds.
		q.timeout = max(500*time.Millisecond, (p.now()-began)/8)
		r := c.sendTo(ctx, url, q)
		if r.is(201) || r.refused("no_match") {
			return r.got, nil
		}
		if err := sleep(ctx, 5*time.Millisecond); err != nil {
			return 0, fmt.Errorf("%s is not serving: %w (last: %s)", url, err, r)
		}
	}
}

// waitAnyServing is like waitServing, but returns as soon as one of several replicas serves. It gives up after
// a minute.
func (p *phase) waitAnyServing(ctx context.Context, urls []string) (time.Duration, error) {
	const timeout = time.Minute
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no replica serves within %s of the fault", timeout))
	defer cancel()
	type first struct {
		at  time.Duration
		err error
	}
	answers := make(chan first, len(urls))
	for _, url := range urls {
		go func() {
			at, err := p.waitServing(ctx, url)
			answers <- first{at, err}
		}()
	}
	one := <-answers
	return one.at, one.err
}
