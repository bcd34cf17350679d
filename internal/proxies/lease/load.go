package lease

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// load restores the state of e from its journal. The proxies that the journal's records refer to are marked as
// unconfirmed: they cannot be leased until Engine.Sync or Engine.Put supplies their current state.
func (e *Engine) load(ctx context.Context) error {
	l := loader{engine: e, snapshots: map[string]*proxySnapshot{}}
	if err := e.journal.Load(ctx, l.add); err != nil {
		return err
	}
	l.link()
	return nil
}

// loader collects journal records, which arrive in any order.
type loader struct {
	engine    *Engine
	keys      []*keyedGrant
	snapshots map[string]*proxySnapshot
}

func (l *loader) add(c Change) error {
	if err := l.read(c); err != nil {
		return fmt.Errorf("read %c %q: %w", c.Kind, c.Key, err)
	}
	return nil
}

func (l *loader) read(c Change) error {
	e := l.engine
	if c.Kind == kindTime {
		return e.loadTime(c.Value)
	}
	d := newDecoder(c.Value, l.snapshots)
	switch c.Kind {
	case kindLease:
		r := readRecord(c.Key, d)
		e.leases[r.id] = r
	case kindSession:
		s := readSession(d)
		e.sessions[s.id] = s
	case kindCooldown:
		candidate, cd := readCooldown(d)
		p := e.journaledProxy(candidate)
		cd.proxy = p
		p.cooldowns[cd.target] = cd
	case kindBans:
		candidate, bans, err := readBans(d)
		e.journaledProxy(candidate).bans = bans
		return err
	case kindKey:
		l.keys = append(l.keys, readKeyedGrant(d))
	case kindBudget:
		e.readLegacyBudget(c.Key, d)
	case kindUsage:
		e.readUsage(d)
	default:
		return fmt.Errorf("unknown record kind; it may have been written by a newer version")
	}
	return d.end()
}

// journaledProxy returns the proxy that c describes, and adds it as unconfirmed if it is not known yet. Several
// journal records can each hold a copy of the same proxy; the copy with the highest Version wins.
func (e *Engine) journaledProxy(c Candidate) *proxy {
	p := e.fleet.proxies[c.UID]
	if p == nil {
		p = newProxy(c)
		p.unconfirmed = newUnconfirmed(p)
		e.fleet.add(p)
	}
	if c.Version > p.Version {
		e.fleet.remove(p)
		p.Candidate = c
		e.fleet.add(p)
	}
	return p
}

// link rebuilds the references and counts between the loaded records, and schedules their alarms (timers, such as
// a lease's expiry).
func (l *loader) link() {
	e := l.engine
	var ended []*record
	for _, r := range e.leases {
		e.schedule(&r.alarm, r.alarm.at)
		if r.ended != nil {
			ended = append(ended, r)
			continue
		}
		p := e.journaledProxy(r.proxy.Candidate)
		p.leases[r] = struct{}{}
		p.exclusive = p.exclusive || r.exclusive
		e.active++
		e.client(r.client).active++
		if s := e.sessions[sessionID{r.client, r.session}]; s != nil {
			s.leases++
		}
	}
	slices.SortFunc(ended, func(a, b *record) int { return cmp.Compare(a.alarm.at, b.alarm.at) })
	for _, r := range ended {
		r.element = e.client(r.client).ended.PushBack(r)
	}
	for _, s := range e.sessions {
		e.client(s.id.client).sessions++
		if s.leases == 0 {
			e.schedule(&s.alarm, s.idleUntil)
		}
	}
	for _, p := range e.fleet.proxies {
		for _, c := range p.cooldowns {
			e.linkCooldown(c)
		}
	}
	e.linkExits()
	l.linkKeys()
	e.linkGateways()
}

func (e *Engine) linkCooldown(c *cooldown) {
	now := e.now()
	if c.until > now {
		c.blocking = true
		e.target(c.target).addDeadline(c)
		e.schedule(&c.alarm, c.until)
		return
	}
	c.blocking = c.trial != ""
	e.schedule(&c.alarm, c.until)
}

func (l *loader) linkKeys() {
	e := l.engine
	for _, k := range l.keys {
		for i, r := range k.records {
			if loaded := e.leases[r.id]; loaded != nil {
				k.records[i] = loaded
			} else if r.ended == nil {
				// r is the idempotency key's copy of the lease, and still shows it as active. The lease's own record
				// is missing from the journal, which means that the lease was released.
				r.ended = ErrUnknown
			}
		}
		e.client(k.client).addKey(k)
		if k.forgetAt > 0 {
			e.schedule(&k.alarm, k.forgetAt)
		}
	}
}
