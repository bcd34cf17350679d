package lease

import "time"

// staleViewGrace is how long a new engine trusts the journal over the fleet passed to Sync. A new leader's view
// of the fleet may be stale.
const staleViewGrace = 30 * time.Second

// unconfirmed tracks a proxy that was loaded from the journal and that no current view of the fleet has
// confirmed. The proxy gets no new leases, but retains its leases and cooldowns.
type unconfirmed struct {
	proxy *proxy
	// view is the latest Candidate received, if any. Its version is older than the journal's.
	view  *Candidate
	alarm alarm
}

func newUnconfirmed(p *proxy) *unconfirmed {
	d := &unconfirmed{proxy: p}
	d.alarm.handler = d
	return d
}

// noteView stores an outdated view. It does nothing on a nil receiver, since a confirmed proxy has no use for
// one.
func (d *unconfirmed) noteView(c Candidate) {
	if d != nil {
		d.view = &c
	}
}

func (e *Engine) beginGrace(d *unconfirmed, now instant) {
	if d.alarm.index == 0 {
		e.schedule(&d.alarm, now+staleViewGrace)
	}
}

// fire ends the grace period. No cache lags that long, so it accepts the view, or removes the proxy if there is
// none.
func (d *unconfirmed) fire(e *Engine, now instant) {
	if d.view == nil {
		e.removeProxy(d.proxy, now)
		return
	}
	d.proxy.Version = 0
	e.put(*d.view, now)
}

// confirm clears the unconfirmed state of p.
func (e *Engine) confirm(p *proxy) {
	if p.unconfirmed != nil {
		e.unschedule(&p.unconfirmed.alarm)
		p.unconfirmed = nil
	}
}
