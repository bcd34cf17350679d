package lease

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

const (
	// defaultRateLimitCooldown applies to a rate limit that is reported without RetryAfter.
	defaultRateLimitCooldown = 30 * time.Second
	// maxBan caps the cooldown of a ban, before jitter is applied. The first lease after that cooldown is a trial:
	// it tests whether the target still bans the proxy.
	maxBan = 24 * time.Hour
	// banJitter spreads the trials of proxies that were banned together.
	banJitter = 0.2
	// strikeRetention is how long the count of consecutive bans (strikes) is retained after the cooldown has
	// elapsed. A successful trial clears the count sooner.
	strikeRetention = 24 * time.Hour
	// maxCooldowns limits the number of cooldowns per proxy. Each target has its own cooldown, and clients may
	// report arbitrary targets.
	maxCooldowns = 1000
	// setBySeparator precedes an operator's name in the journaled result of a cooldown, because an older release could
	// not read another field.
	setBySeparator = "\x00"
	// sameDeadline allows for a client that repeats a running cooldown in whole seconds, as a restore does.
	sameDeadline = 2 * time.Second
)

// ErrLongerCooldown means that the proxy already has a cooldown for the target that ends later than the requested one.
var ErrLongerCooldown = errors.New("a longer cooldown is running")

// cooldown prevents a proxy from being leased for a target. After a ban, the entry remains beyond its deadline,
// until a trial lease succeeds or strikeRetention elapses. Its strikes field counts the consecutive bans.
type cooldown struct {
	proxy  *proxy
	target string
	result Result
	// since is the start of the latest ban. A ban report adds no strike if its lease was granted before then.
	since   instant
	until   instant
	strikes int
	// setBy is the operator who set the deadline, or "" if a report did.
	setBy string
	// guessed is true if the latest report gave no length for the cooldown. It is not journaled.
	guessed bool
	// inherited is true if the latest ban came with the proxy's address. It is not journaled.
	inherited bool
	// trial is the ID of the active trial lease, if any.
	trial string
	// early is true if the latest trial began before the deadline. It is not journaled.
	early bool
	// blocking is true while the proxy must not be leased for the target: before the deadline in the `until`
	// field, and during a trial.
	blocking bool
	// indexedUntil is the cooldown's sort key in target.deadlines, copied from the until field on insertion. It is
	// 0 once the cooldown has elapsed and left that index.
	indexedUntil instant
	alarm        alarm
}

// StartCooldown starts or extends a cooldown of d on a proxy, for one target or for AllTargets, in the name of the
// operator setBy. If the running cooldown ends later, StartCooldown returns it unchanged, with ErrLongerCooldown.
func (e *Engine) StartCooldown(_ context.Context, uid, target string, d time.Duration, setBy string) (Cooldown, error) {
	now, err := e.lock()
	if err != nil {
		return Cooldown{}, err
	}
	var result Cooldown

	switch p := e.fleet.proxies[uid]; {
	case p == nil:
		err = ErrUnknownProxy
	case p.cooldowns[target] != nil && p.cooldowns[target].until > now+d+sameDeadline:
		result = e.cooldownView(p.cooldowns[target])
		err = ErrLongerCooldown
	default:
		e.noteCooldown(p, target, CauseOperator)
		result = e.cooldownView(e.coolDown(p, target, d, setBy, now))
	}

	if commitErr := e.finish(); commitErr != nil {
		return Cooldown{}, commitErr
	}
	return result, err
}

// Clear ends the cooldown of a proxy for a target, or all of its cooldowns if target is nil. They also end for
// its exit address. Clear returns, for each target, the keys of the other proxies whose cooldowns have ended with that.
func (e *Engine) Clear(_ context.Context, uid string, target *string) (others map[string][]string, err error) {
	now, err := e.lock()
	if err != nil {
		return nil, err
	}

	others = map[string][]string{}

	p := e.fleet.proxies[uid]
	if p == nil {
		err = ErrUnknownProxy
	} else {
		for name, c := range p.cooldowns {
			if target == nil || *target == name {
				e.clearCooldown(p, c)
				others[name] = e.clearOthers(p, name, now)
			}
		}
		e.serveWaiters(p, now)
	}
	if commitErr := e.finish(); commitErr != nil {
		return nil, commitErr
	}

	return others, err
}

// ClearTarget ends the cooldowns of all proxies and remembered addresses for a target, and its slowdowns. It makes the
// gateways forget what they have learned about the target, and returns how many cooldowns and pauses it ended.
func (e *Engine) ClearTarget(_ context.Context, target string) (cleared int, err error) {
	now, err := e.lock()
	if err != nil {
		return 0, err
	}
	for _, p := range e.fleet.proxies {
		if c := p.cooldowns[target]; c != nil {
			e.clearCooldown(p, c)
			e.serveWaiters(p, now)
			cleared++
		}
	}
	// Read the clock again, or the records that were just lifted would count as pending.
	now = e.now()
	for address := range e.exits.records {
		if e.lift(address, target, now) {
			cleared++
		}
	}
	for _, s := range slices.Clone(e.slowdowns[target]) {
		if s.isPause() {
			cleared++
		}

		e.endSlowdown(s, now)
	}
	e.feed.record(feedEntry{clearedHost: target})
	return cleared, e.finish()
}

// coolDown starts or extends a cooldown. An existing ban retains its strikes.
func (e *Engine) coolDown(p *proxy, target string, d time.Duration, setBy string, now instant) *cooldown {
	c := p.cooldowns[target]
	if c == nil {
		c = e.newCooldown(p, target)
		c.result = ResultRateLimited
	}
	c.guessed = false
	c.early = false
	e.coolDownUntil(p, c, now+d, setBy, now)

	return c
}

// newCooldown returns a new cooldown for p, and evicts others if p is at maxCooldowns.
func (e *Engine) newCooldown(p *proxy, target string) *cooldown {
	for len(p.cooldowns) >= maxCooldowns {
		var next *cooldown
		for _, c := range p.cooldowns {
			if next == nil || c.evictsBefore(next) {
				next = c
			}
		}
		e.clearCooldown(p, next)
	}
	c := &cooldown{proxy: p, target: target}
	c.alarm.handler = c
	return c
}

// evictsBefore reports whether c is evicted before o. Rate limits, and bans that are waiting for a trial to start,
// are evicted first. Next come the bans that block leases, and last the cooldown for AllTargets. Within a group,
// the cooldown whose alarm is due first is evicted first.
func (c *cooldown) evictsBefore(o *cooldown) bool {
	if c.target == AllTargets || o.target == AllTargets {
		return o.target == AllTargets
	}
	if a, b := c.blocking && c.strikes > 0, o.blocking && o.strikes > 0; a != b {
		return b
	}
	return c.alarm.at < o.alarm.at
}

// ban starts or escalates a ban of p for target, as reported on lease r. The report is ignored if r was granted
// before the current ban began.
func (e *Engine) ban(p *proxy, r *record, target string, now instant) {
	c := p.cooldowns[target]
	switch {
	case c == nil:
		c = e.newCooldown(p, target)
	case c.strikes > 0 && r.granted <= c.since:
		return
	}

	e.noteCooldown(p, target, CauseBanned)
	c.result, c.since, c.trial, c.inherited = ResultBanned, now, "", false
	c.strikes++
	e.coolDownUntil(p, c, now+e.banTime(c.strikes), "", now)
}

// banTime returns the jittered cooldown after the given number of consecutive bans.
func (e *Engine) banTime(strikes int) time.Duration {
	d := e.Ban
	for n := 1; n < strikes && d < maxBan; n++ {
		d *= 2
	}
	d = min(d, maxBan)
	return d + time.Duration(banJitter*e.Jitter()*float64(d))
}

// coolDownUntil extends c, and never shortens it.
func (e *Engine) coolDownUntil(p *proxy, c *cooldown, until instant, setBy string, now instant) {
	if until >= c.until {
		c.setBy = setBy
	}

	e.setDeadline(p, c, max(c.until, until))
	e.remember(c, now)
	e.divertWaiters(p, c.target, now)
}

// setDeadline blocks p for the target of c. The caller must then call divertWaiters.
func (e *Engine) setDeadline(p *proxy, c *cooldown, until instant) {
	t := e.target(c.target)
	t.removeDeadline(c)
	e.updateProxy(p, func() {
		p.cooldowns[c.target] = c
		c.until = until
		e.setBlocking(c, true)
	})
	t.addDeadline(c)
	e.feed.recordChange(p)
	e.schedule(&c.alarm, until)
	e.stageChange(c.change())
}

// divertWaiters re-evaluates the requests that wait for p, after it was blocked for a target. That can grant leases,
// so set all related cooldowns first.
func (e *Engine) divertWaiters(p *proxy, blocked string, now instant) {
	e.unreserveProxy(p, now)
	e.requeueSessions(p, func(target string) bool { return target == blocked || blocked == AllTargets }, now)
}

// setBlocking sets c.blocking and updates the target's set of proxies in cooldown. Call it only inside
// Engine.updateProxy.
func (e *Engine) setBlocking(c *cooldown, blocking bool) {
	if c.blocking == blocking {
		return
	}
	c.blocking = blocking
	e.feed.recordChange(c.proxy)
	if c.proxy.available() {
		e.target(c.target).setCooling(c.proxy, blocking)
	}
}

// fire runs when the cooldown elapses and, for a ban, again when its strikes expire.
func (c *cooldown) fire(e *Engine, now instant) {
	if c.strikes == 0 || now >= c.until+strikeRetention {
		e.clearCooldown(c.proxy, c)
	} else {
		e.target(c.target).removeDeadline(c)
		e.updateProxy(c.proxy, func() { e.setBlocking(c, c.inTrial()) })
		e.schedule(&c.alarm, c.until+strikeRetention)
	}
	e.serveWaiters(c.proxy, now)
}

// clearCooldown ends c, for p and for the next proxy at its address.
func (e *Engine) clearCooldown(p *proxy, c *cooldown) {
	e.lift(p.addressFor(c.target), c.target, e.now())
	e.updateProxy(p, func() {
		e.setBlocking(c, false)
		delete(p.cooldowns, c.target)
	})
	e.forgetCooldown(c)
}

// forgetCooldown deletes c. It does not update the counts of proxies in cooldown, which the engine maintains per
// target and per class (the proxies that match one selector). The caller must already have taken c out of those
// counts inside Engine.updateProxy, either by calling setBlocking(c, false) or by making the proxy unavailable.
func (e *Engine) forgetCooldown(c *cooldown) {
	delete(c.proxy.cooldowns, c.target)
	e.unschedule(&c.alarm)
	e.feed.recordChange(c.proxy)
	t := e.target(c.target)
	t.removeDeadline(c)
	e.stageChange(Change{Kind: kindCooldown, Key: cooldownKey(c.proxy.UID, c.target)})
	e.dropIfUnused(t)
}

func (e *Engine) cooldownView(c *cooldown) Cooldown {
	return Cooldown{Target: c.target, Result: c.result, Until: e.wallTime(c.until), Strikes: c.strikes, Trial: c.trial != "", SetBy: c.setBy}
}

func cooldownKey(uid, target string) string { return uid + " " + target }

func (c *cooldown) change() Change {
	result := strings.TrimSuffix(string(c.result)+setBySeparator+c.setBy, setBySeparator)

	b := append(newValue(), c.proxy.currentSnapshot().encoded...)
	b = appendText(appendText(b, c.target), result)
	b = appendNumber(appendNumber(b, int64(c.since)), int64(c.until))
	b = appendText(appendNumber(b, int64(c.strikes)), c.trial)
	return Change{Kind: kindCooldown, Key: cooldownKey(c.proxy.UID, c.target), Value: b}
}

func readCooldown(d *decoder) (Candidate, *cooldown) {
	candidate := readSnapshot(d).Candidate
	target := d.text()
	result, setBy, _ := strings.Cut(d.text(), setBySeparator)

	c := &cooldown{target: target, result: Result(result), setBy: setBy, since: d.instant(), until: d.instant()}
	c.strikes, c.trial = d.counter(), d.text()
	c.alarm.handler = c
	return candidate, c
}
