package lease

import (
	"math"
	"slices"
	"strconv"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

const (
	budgetWindow = time.Minute
	// budgetMargin is the least time that a grant is counted beyond budgetWindow. A request reaches the target
	// some time after its grant, so the target's minute is not exactly the engine's.
	budgetMargin = time.Second / 2
	// legacyBuckets is the number of counters in a kindBudget record.
	legacyBuckets = 61
	// unknownProxy is the UID under which the grants of a kindBudget record are counted.
	unknownProxy = ""
)

// proxyUsage holds the grants on one proxy that count against a site's Budget.PerProxyPerMinute, oldest first.
type proxyUsage struct {
	total   int
	entries []*usage
	// lastTurn is the time of the latest grant on proxy, which is nil after a restart. The alarm wakes the site at the
	// next turn.
	proxy    *proxy
	lastTurn instant
	alarm    alarm
}

// usage counts the grants on one proxy that stop counting at the same time.
type usage struct {
	site   *site
	uid    string
	grants int
	alarm  alarm
}

// perProxy returns how many grants p may have within the window.
func (s *site) perProxy(p *proxy) int {
	if s.limits.perProxy <= 0 {
		return 0
	}
	return int(min(max(1, s.available("", p).perProxy), math.MaxInt32))
}

// remaining returns how many more grants the limit per proxy allows on p.
func (s *site) remaining(p *proxy) int {
	n := s.perProxy(p)
	if u := s.usage[p.UID]; u != nil {
		n -= u.total
	}
	if u := s.usage[unknownProxy]; u != nil {
		n -= u.total / max(1, s.engine.fleet.available)
	}
	for _, w := range p.reserved {
		if w.site == s {
			n--
		}
	}
	return n
}

// spacingOn returns the time until the next turn on p. Turns are evenly spaced while a gateway's request is in
// progress. That includes leases, which would otherwise take every turn in one burst.
func (s *site) spacingOn(p *proxy, now instant) time.Duration {
	if u := s.usage[p.UID]; u != nil && u.proxy != nil && s.fromGateways > 0 {
		return max(u.nextTurn(s)-now, 0)
	}
	return 0
}

func (u *proxyUsage) nextTurn(s *site) instant {
	return u.lastTurn + interval(float64(max(s.perProxy(u.proxy), 1)))
}

func (u *proxyUsage) takeTurn(s *site, p *proxy, now instant) {
	turn := now
	if u.proxy != nil {
		turn += shares.UntilNextTurn(now-u.nextTurn(s), 0)
	}
	u.proxy = p
	u.lastTurn = turn
	// The turn comes later than this while the gateways hold some of the limit.
	s.engine.schedule(&u.alarm, turn+interval(max(s.limits.perProxy, 1)))
}

func (u *proxyUsage) fire(e *Engine, now instant) {
	s := u.entries[0].site
	if next := u.nextTurn(s); next > now {
		e.schedule(&u.alarm, next)
	} else if len(s.requests) > 0 {
		s.wake(now)
	}
}

// appendDelays appends the time until each of the next n grants fits the limit on p. It appends fewer if the limit
// never allows n at once.
func (s *site) appendDelays(delays []time.Duration, p *proxy, n int, now instant) []time.Duration {
	var entries []*usage
	if u := s.usage[p.UID]; u != nil {
		entries = u.entries
	}
	free, delay := s.remaining(p), s.spacingOn(p, now)
	for range min(n, s.perProxy(p)) {
		for ; free <= 0 && len(entries) > 0; entries = entries[1:] {
			free, delay = free+entries[0].grants, max(delay, entries[0].alarm.at-now)
		}
		if free <= 0 {
			delay = max(delay, time.Second)
		}
		delays, free = append(delays, delay), free-1
	}
	return delays
}

// countUsage counts a grant on p, and returns its entry. It returns nil if there is no limit per proxy.
func (s *site) countUsage(p *proxy, now instant) *usage {
	// Between a restart and SetBudgets, the journaled usage is the only sign of a limit.
	if math.IsInf(s.limits.perProxy, 1) && len(s.usage) == 0 {
		return nil
	}
	// Rounding up to a second lets grants share an entry.
	until := (now + budgetWindow + budgetMargin + time.Second - 1).Truncate(time.Second)
	if s.limits.perProxy < 1 {
		until = now + interval(s.limits.perProxy)
	}
	u := s.addUsage(p.UID, until, 1)
	s.usage[p.UID].takeTurn(s, p, now)
	s.engine.stageChange(u.change())
	return u
}

func (s *site) addUsage(uid string, until instant, grants int) *usage {
	all := s.usage[uid]
	if all == nil {
		all = &proxyUsage{}
		all.alarm.handler = all
		s.usage[uid] = all
	}
	i, found := slices.BinarySearchFunc(all.entries, until, func(u *usage, at instant) int { return int(u.alarm.at - at) })
	if !found {
		u := &usage{site: s, uid: uid}
		u.alarm.handler = u
		s.engine.schedule(&u.alarm, until)
		all.entries = slices.Insert(all.entries, i, u)
	}
	all.entries[i].grants += grants
	all.total += grants
	return all.entries[i]
}

// refund reverts countUsage. It does nothing if u is nil or has expired.
func (u *usage) refund() {
	if u == nil || u.alarm.index == 0 {
		return
	}
	u.grants--
	u.site.usage[u.uid].total--
	u.site.engine.stageChange(u.change())
}

func (u *usage) fire(_ *Engine, now instant) {
	u.forget()
	u.site.wake(now)
}

func (u *usage) forget() {
	s := u.site
	s.engine.unschedule(&u.alarm)
	all := s.usage[u.uid]
	all.total -= u.grants
	all.entries = slices.DeleteFunc(all.entries, func(o *usage) bool { return o == u })
	if len(all.entries) == 0 {
		s.engine.unschedule(&all.alarm)
		delete(s.usage, u.uid)
	}
	deletion := u.change()
	deletion.Value = nil
	s.engine.stageChange(deletion)
}

func (s *site) forgetUsage() {
	for _, all := range s.usage {
		for _, u := range slices.Clone(all.entries) {
			u.forget()
		}
	}
}

func (u *usage) change() Change {
	if u.uid == unknownProxy {
		return Change{Kind: kindBudget, Key: u.site.name}
	}
	v := appendText(appendText(newValue(), u.site.name), u.uid)
	v = appendNumber(appendNumber(v, int64(u.alarm.at)), int64(u.grants))
	return Change{Kind: kindUsage, Key: u.site.name + " " + u.uid + " " + strconv.FormatInt(int64(u.alarm.at), 10), Value: v}
}

func (e *Engine) readUsage(d *decoder) {
	name := d.text()
	if name == shareRecord {
		e.gateways.read(d)
		return
	}
	if name == exitRecordSite {
		e.exits.add(readExitRecord(d))
		return
	}
	e.site(name, noLimits()).addUsage(d.text(), d.instant(), d.counter())
}

// readLegacyBudget loads a kindBudget record, in which releases up to 0.3.0 counted a target's grants without their
// proxies. Each proxy is charged an equal share, until a minute after the latest grant.
func (e *Engine) readLegacyBudget(target string, d *decoder) {
	_, last, grants := d.counter(), d.instant(), 0
	for range legacyBuckets {
		grants += d.counter()
	}
	e.site(target, noLimits()).addUsage(unknownProxy, last+budgetWindow+budgetMargin, grants)
}
