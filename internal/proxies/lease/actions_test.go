package lease_test

import (
	"fmt"
	"runtime"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// actions lists the random events of a simulation, with their relative weights.
var actions = []struct {
	weight int
	name   string
	do     func(*simulation)
}{
	{30, "acquire", (*simulation).acquireRandom},
	{25, "wait", (*simulation).acquireAndWait},
	{3, "undo", (*simulation).acquireAndUndo},
	{20, "release", func(sim *simulation) {
		sim.onLease(func(id string) error { return sim.Release(sim.t.Context(), id, anyClient) })
	}},
	{5, "renew", func(sim *simulation) {
		sim.onLease(func(id string) error { _, err := sim.Renew(sim.t.Context(), id, anyClient, time.Minute); return err })
	}},
	{12, "report", (*simulation).reportRandom},
	{12, "time passes", func(sim *simulation) { sim.advance(time.Duration(sim.rand.IntN(30000)) * time.Millisecond) }},
	{1, "much time passes", func(sim *simulation) { sim.advance(time.Duration(sim.rand.IntN(36000)) * time.Second) }},
	{12, "a proxy changes", (*simulation).changeProxy},
	{3, "a proxy is added or removed", (*simulation).addOrRemoveProxy},
	{2, "set aside", func(sim *simulation) {
		sim.SetAside([]string{sim.anyUID()}, time.Duration(1+sim.rand.IntN(60))*time.Second)
	}},
	{2, "rest", func(sim *simulation) {
		_, _ = sim.StartCooldown(sim.t.Context(), sim.anyUID(), oneOf(sim, sim.anyTarget(), sim.anyTarget(), lease.AllTargets), time.Duration(1+sim.rand.IntN(60))*time.Second, "ann")
	}},
	{2, "clear", func(sim *simulation) {
		t := sim.anyTarget()
		_, _ = sim.Engine.Clear(sim.t.Context(), sim.anyUID(), oneOf(sim, nil, &t))
	}},
	{4, "a waiter is canceled", func(sim *simulation) {
		if len(sim.calls) > 0 {
			c := sim.calls[sim.rand.IntN(len(sim.calls))]
			c.cancel()
			c.awaitResult()
		}
	}},
	{1, "crash", (*simulation).crashAndRecover},
	{2, "budgets", func(sim *simulation) {
		sim.SetBudgets(oneOf(sim, nil, []lease.Budget{{
			Target: oneOf(sim, "shop", "*"), PerProxyPerMinute: oneOf(sim, 0.3, 2.5, 100), PerMinute: oneOf[float64](sim, 0, 6, 600), MaxConcurrent: oneOf(sim, 0, 3),
		}}))
	}},
}

func (sim *simulation) anyTarget() string { return oneOf(sim, "", "shop", "shop", "api") }

func (sim *simulation) anyUID() string {
	if len(sim.fleet) == 0 {
		return "nobody"
	}
	return sim.fleet[sim.rand.IntN(len(sim.fleet))].UID
}

func (sim *simulation) anyRequest() lease.Request {
	r := lease.Request{
		Client: oneOf(sim, "a", "b", "c"), Target: sim.anyTarget(), TTL: time.Duration(1+sim.rand.IntN(120)) * time.Second,
		Exclusive: sim.chance(15), Priority: sim.rand.IntN(3),
		Strategy: oneOf(sim, "", lease.StrategyRotate), Schemes: oneOf(sim, nil, nil, nil, []string{"http", "https"}),
	}
	switch n := sim.rand.IntN(sim.selectors); {
	case n > 2:
		r.Selector = map[string]string{"number": fmt.Sprint(n)}
	case n > 0:
		r.Selector = map[string]string{"region": oneOf(sim, "eu", "us")}
	}
	switch sim.rand.IntN(6) {
	case 0:
		r.Session = oneOf(sim, "s1", "s2")
	case 1:
		r.Count = 2 + sim.rand.IntN(3)
		r.AtLeast = sim.rand.IntN(r.Count + 1)
	}
	if sim.chance(20) {
		r.Key, r.Fingerprint = fmt.Sprint(sim.rand.IntN(20)), "f"
	}
	if sim.chance(10) {
		r.Quota = lease.Quota{Leases: 4, Waiting: 3}
	}
	return r
}

func (sim *simulation) acquireRandom() {
	g, err := sim.Acquire(sim.t.Context(), sim.anyRequest())
	if err == nil {
		sim.held = append(sim.held, g.Leases...)
	}
}

func (sim *simulation) acquireAndUndo() {
	r := sim.anyRequest()
	if g, err := sim.Acquire(sim.t.Context(), r); err == nil {
		sim.must(sim.Undo(sim.t.Context(), r, g))
	}
}

// acquireAndWait starts a request and returns once it is queued or answered.
func (sim *simulation) acquireAndWait() {
	r := sim.anyRequest()
	r.Wait = time.Duration(1+sim.rand.IntN(60)) * time.Second
	_, before := sim.Totals()
	c := sim.start(func(req *lease.Request) { *req = r })
	for {
		if _, now := sim.Totals(); now != before {
			sim.calls = append(sim.calls, c)
			return
		}
		if sim.collect(c) {
			return
		}
		runtime.Gosched()
	}
}

func (sim *simulation) onLease(do func(id string) error) {
	if len(sim.held) > 0 {
		_ = do(sim.held[max(0, len(sim.held)-1-sim.rand.IntN(10))].ID)
	}
}

func (sim *simulation) reportRandom() {
	r := lease.Report{Result: oneOf(sim, lease.ResultOK, lease.ResultOK, lease.ResultBanned, lease.ResultBanned, lease.ResultRateLimited, lease.ResultUnreachable)}
	if sim.chance(20) {
		r.Target = sim.anyTarget()
	}
	sim.onLease(func(id string) error { return sim.Report(sim.t.Context(), id, anyClient, r) })
}

func (sim *simulation) changeProxy() {
	if len(sim.fleet) == 0 {
		return
	}
	c := sim.fleet[sim.rand.IntN(len(sim.fleet))]
	sim.past[c.UID] = c
	c.Version++
	if sim.randomize(&c); sim.chance(10) {
		c.Host = oneOf(sim, "", "10.0.0.1", "10.0.0.2")
	}
	c.Healthy = c.Healthy && c.Host != ""
	sim.Put(c)
}

func (sim *simulation) addOrRemoveProxy() {
	if len(sim.spare) > 0 && sim.chance(60) {
		c := sim.spare[0]
		sim.spare = sim.spare[1:]
		delete(sim.past, c.UID)
		sim.Put(c)
		return
	}
	if len(sim.fleet) > 0 {
		c := sim.fleet[sim.rand.IntN(len(sim.fleet))]
		sim.spare = append(sim.spare, c)
		sim.Remove(c.UID)
	}
}

// crashAndRecover checks that the next engine loads the state that the crashed one had.
func (sim *simulation) crashAndRecover() {
	for _, c := range sim.calls {
		c.cancel()
		c.awaitResult()
	}
	sim.list() // waits for pending commits
	before := sim.JournalState()
	held := idsOf(sim.list())
	sim.crash(oneOf(sim, time.Duration(0), time.Hour, -time.Hour))
	sim.Sync(sim.olderView())
	sim.check()
	sim.assertEqual("leases under a stale view", held, idsOf(sim.list()))
	sim.Sync(sim.fleet)
	// A new engine also passes the rate limits of an exit address to the other proxies that have it.
	if sim.exits == nil {
		sim.assertEqual("journal state", before, sim.JournalState())
	}
}

// olderView returns a possibly stale view of the fleet.
func (sim *simulation) olderView() []lease.Candidate {
	var view []lease.Candidate
	behind := oneOf(sim, 0, 30, 100)
	for _, c := range sim.fleet {
		past, ok := sim.past[c.UID]
		switch {
		case !sim.chance(behind):
			view = append(view, c)
		case ok:
			view = append(view, past)
		}
	}
	return view
}
