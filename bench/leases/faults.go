package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// killSingle kills the only replica after a random delay, restarts it at once, and measures the time until it
// serves.
func (p *phase) killSingle(ctx context.Context, n int) error {
	d := harness.NewDice(p.seed, p.name, "kill", n)
	if err := sleep(ctx, d.Between(300*time.Millisecond, 2500*time.Millisecond)); err != nil {
		return err
	}
	at := p.now()
	only := p.replicas[0]
	only.Kill()
	if err := only.Start(); err != nil {
		return err
	}
	served, err := p.waitAnyServing(ctx, p.urls)
	if err != nil {
		return err
	}
	took := p.measure(at, served)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.result.kills++
	p.result.serving = append(p.result.serving, took)
	p.printf("%s: kill %d, serving again after %s", p.name, n+1, took)
	return nil
}

// fault is a fault injected into the leader.
type fault string

const (
	faultKill      fault = "killed"
	faultPause     fault = "paused"
	faultPartition fault = "partitioned"
)

// leaderFaults are injected once per round, in random order.
var leaderFaults = []fault{faultKill, faultPause, faultPartition}

// nthFault returns the nth fault and its duration.
func nthFault(seed uint64, n int) (fault, time.Duration) {
	d := harness.NewDice(seed, "round", n/len(leaderFaults))
	left := append([]fault(nil), leaderFaults...)
	for i := len(left) - 1; i > 0; i-- {
		j := d.Below(i + 1)
		left[i], left[j] = left[j], left[i]
	}

	return left[n%len(leaderFaults)], harness.NewDice(seed, "blow", n).Between(3*time.Second, 8*time.Second)
}

// failOver injects the nth fault into the leader, measures the time until another replica serves, and heals the
// fault.
func (p *phase) failOver(ctx context.Context, n int) error {
	kind, duration := nthFault(p.seed, n)
	if err := sleep(ctx, harness.NewDice(p.seed, p.name, "pause", n).Between(500*time.Millisecond, 2500*time.Millisecond)); err != nil {
		return err
	}
	leader, err := p.leader(ctx)
	if err != nil {
		return err
	}
	at := p.now()
	if err := p.inject(ctx, leader, kind); err != nil {
		return err
	}
	served, err := p.waitAnyServing(ctx, p.others(leader))
	if err != nil {
		return fmt.Errorf("after the leader was %s: %w", kind, err)
	}
	took := p.measure(at, served)
	p.mu.Lock()
	p.result.failovers++
	p.result.failover = append(p.result.failover, took)
	p.mu.Unlock()
	p.printf("%s: fault %d, the leader %s is %s, another replica serves after %s", p.name, n+1, leader.Name, kind, took)
	if err := p.heal(ctx, leader, kind, at+duration); err != nil {
		return err
	}
	_, err = p.waitAnyServing(ctx, []string{leader.url})
	return err
}

func (p *phase) inject(ctx context.Context, r *replica, kind fault) error {
	switch kind {
	case faultPause:
		return r.Pause(ctx)
	case faultPartition:
		return p.stack.network.cut(ctx, r.link)
	}
	r.Kill()
	return r.Start()
}

// heal ends a fault at the given time. A killed replica has already been restarted.
func (p *phase) heal(ctx context.Context, r *replica, kind fault, at time.Duration) error {
	if kind == faultKill {
		return nil
	}
	if err := sleep(ctx, at-p.now()); err != nil {
		return err
	}
	if kind == faultPartition {
		return p.stack.network.heal(ctx, r.link)
	}
	return r.Resume()
}

// leader returns the replica that serves requests without forwarding them.
func (p *phase) leader(ctx context.Context) (*replica, error) {
	c := p.newCaller(nameProber)
	q := request{method: http.MethodGet, path: "/v1/leases", unforwarded: true}
	for until := p.now() + retryTimeout; p.now() < until; {
		for _, r := range p.replicas {
			if c.sendTo(ctx, r.url, q).is(http.StatusOK) {
				return r, nil
			}
		}
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("no leader for %s", retryTimeout)
}

func (p *phase) others(except *replica) (urls []string) {
	for _, r := range p.replicas {
		if r != except {
			urls = append(urls, r.url)
		}
	}
	return urls
}
