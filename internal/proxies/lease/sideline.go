package lease

import (
	"time"
)

// sidelineFor is how long a client is not offered a proxy that it could not reach.
const sidelineFor = 15 * time.Second

// sideline temporarily hides a proxy from the one client that reported it as unreachable. A sideline is too
// short-lived to be worth saving in the journal.
type sideline struct {
	client *client
	proxy  *proxy
	alarm  alarm
}

func (e *Engine) sideline(p *proxy, c *client, now instant) {
	s := c.sidelined[p]
	if s == nil {
		s = &sideline{client: c, proxy: p}
		s.alarm.handler = s
		c.sidelined[p] = s
	}
	e.schedule(&s.alarm, now+sidelineFor)
	e.reevaluateWaiters(p, now)
}

func (s *sideline) fire(e *Engine, now instant) {
	delete(s.client.sidelined, s.proxy)
	e.serveWaiters(s.proxy, now)
}

func (c *client) avoids(p *proxy) bool { return c.sidelined[p] != nil }

// sidelined counts the proxies that the lease request w could use if they were not sidelined for its client.
// `next` is the time until the first of them is usable again.
func (w *waiter) sidelined(now instant) (n int, next time.Duration) {
	next = sidelineFor
	for p, s := range w.client.sidelined {
		if p.available() && !p.full() && !p.coolingDown(w.req.Target) && p.matches(w.req.Selector) {
			n++
			next = min(next, s.alarm.at-now)
		}
	}
	return n, next
}
