package lease_test

import (
	"fmt"
	"runtime"
	"time"

	"example.com/fairlead/api/lease"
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
	{20, "release", func(l *simulation) {
		l.onLease(func(id string) error { return l.Release(l.t.Context(), id, anyClient) })
	}},
	{5, "renew", func(l *simulation) {
		l.onLease(func(id string) error { _, err := l.Renew(l.t.Context(), id, anyClient, time.Minute); return err })
	}},
	{12, "report", (*simulation).reportRandom},
	{12, "time passes", func(l *simulation) { l.pass(time.Duration(l.rand.IntN(30000)) * time.Millisecond) }},
	{1, "much time passes", func(l *simulation) { l.pass(time.Duration(l.rand.IntN(36000)) * time.Second) }},
	{12, "a proxy changes", (*simulation).changeProxy},
	{3, "a proxy is added or removed", (*simulation).addOrRemoveProxy},
	{2, "set aside", func(l *simulation) { l.SetAside([]string{l.anyUID()}, time.Duration(1+l.rand.IntN(60))*time.Second) }},
	{2, "rest", func(l *simulation) {
		_, _ = l.Rest(l.t.Context(), l.anyUID(), oneOf(l, l.anyTarget(), l.anyTarget(), lease.AllTargets), time.Duration(1+l.rand.IntN(60))*time.Second)
	}},
	{2, "clear", func(l *simulation) {
		t := l.anyTarget()
		_ = l.Clear(l.t.Context(), l.anyUID(), oneOf(l, nil, &t))
	}},
	{4, "a waiter is canceled", func(l *simulation) {
		if len(l.calls) > 0 {
			c := l.calls[l.rand.IntN(len(l.calls))]
			c.cancel()
			c.end()
		}
	}},
	{1, "crash", (*simulation).crashAndRecover},
	{1, "budgets", func(l *simulation) {
		l.SetBudgets(oneOf(l, nil, []lease.Budget{{Target: "shop", PerProxyPerMinute: oneOf(l, 0.3, 2.5)}}))
	}},
}

func (l *simulation) anyTarget() string { return oneOf(l, "", "shop", "shop", "api") }

func (l *simulation) anyUID() string {
	if len(l.fleet) == 0 {
		return "nobody"
	}
	return l.fleet[l.rand.IntN(len(l.fleet))].UID
}

func (l *simulation) anyRequest() lease.Request {
	r := lease.Request{
		Client: oneOf(l, "a", "b", "c"), Target: l.anyTarget(), TTL: time.Duration(1+l.rand.IntN(120)) * time.Second,
		Exclusive: l.chance(15), Priority: l.rand.IntN(3),
		Strategy: oneOf(l, "", lease.StrategyRotate), Schemes: oneOf(l, nil, nil, nil, []string{"http", "https"}),
	}
	switch n := l.rand.IntN(l.selectors); {
	case n > 2:
		r.Selector = map[string]string{"number": fmt.Sprint(n)}
	case n > 0:
		r.Selector = map[string]string{"region": oneOf(l, "eu", "us")}
	}
	switch l.rand.IntN(6) {
	case 0:
		r.Session = oneOf(l, "s1", "s2")
	case 1:
		r.Count = 2 + l.rand.IntN(3)
		r.AtLeast = l.rand.IntN(r.Count + 1)
	}
	if l.chance(20) {
		r.Key, r.Fingerprint = fmt.Sprint(l.rand.IntN(20)), "f"
	}
	if l.chance(10) {
		r.Quota = lease.Quota{Leases: 4, Waiting: 3}
	}
	return r
}

func (l *simulation) acquireRandom() {
	g, err := l.Acquire(l.t.Context(), l.anyRequest())
	if err == nil {
		l.held = append(l.held, g.Leases...)
	}
}

func (l *simulation) acquireAndUndo() {
	r := l.anyRequest()
	if g, err := l.Acquire(l.t.Context(), r); err == nil {
		l.must(l.Undo(l.t.Context(), r, g))
	}
}

// acquireAndWait starts a request and returns once it is queued or answered.
func (l *simulation) acquireAndWait() {
	r := l.anyRequest()
	r.Wait = time.Duration(1+l.rand.IntN(60)) * time.Second
	_, before := l.Totals()
	c := l.start(func(req *lease.Request) { *req = r })
	for {
		if _, now := l.Totals(); now != before {
			l.calls = append(l.calls, c)
			return
		}
		if l.collect(c) {
			return
		}
		runtime.Gosched()
	}
}

func (l *simulation) onLease(do func(id string) error) {
	if len(l.held) > 0 {
		_ = do(l.held[max(0, len(l.held)-1-l.rand.IntN(10))].ID)
	}
}

func (l *simulation) reportRandom() {
	r := lease.Report{Result: oneOf(l, lease.ResultOK, lease.ResultOK, lease.ResultBanned, lease.ResultBanned, lease.ResultRateLimited, lease.ResultUnreachable)}
	if l.chance(20) {
		r.Target = l.anyTarget()
	}
	l.onLease(func(id string) error { return l.Report(l.t.Context(), id, anyClient, r) })
}

func (l *simulation) changeProxy() {
	if len(l.fleet) == 0 {
		return
	}
	c := l.fleet[l.rand.IntN(len(l.fleet))]
	l.past[c.UID] = c
	c.Version++
	if l.randomize(&c); l.chance(10) {
		c.Host = oneOf(l, "", "10.0.0.1", "10.0.0.2")
	}
	c.Healthy = c.Healthy && c.Host != ""
	l.Put(c)
}

func (l *simulation) addOrRemoveProxy() {
	if len(l.spare) > 0 && l.chance(60) {
		c := l.spare[0]
		l.spare = l.spare[1:]
		delete(l.past, c.UID)
		l.Put(c)
		return
	}
	if len(l.fleet) > 0 {
		c := l.fleet[l.rand.IntN(len(l.fleet))]
		l.spare = append(l.spare, c)
		l.Remove(c.UID)
	}
}

// crashAndRecover checks that the next engine loads the state that the crashed one had.
func (l *simulation) crashAndRecover() {
	for _, c := range l.calls {
		c.cancel()
		c.end()
	}
	l.list() // waits for pending commits
	before := l.JournalState()
	held := idsOf(l.list())
	l.crash(oneOf(l, time.Duration(0), time.Hour, -time.Hour))
	l.Sync(l.olderView())
	l.check()
	l.same("leases under a stale view", held, idsOf(l.list()))
	l.Sync(l.fleet)
	l.same("journal state", before, l.JournalState())
}

// olderView returns a possibly stale view of the fleet.
func (l *simulation) olderView() []lease.Candidate {
	var view []lease.Candidate
	behind := oneOf(l, 0, 30, 100)
	for _, c := range l.fleet {
		past, ok := l.past[c.UID]
		switch {
		case !l.chance(behind):
			view = append(view, c)
		case ok:
			view = append(view, past)
		}
	}
	return view
}
