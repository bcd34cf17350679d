package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/access"
)

const (
	// slowFor is how long a proxy counts as slow without a further request. One request then tests it again.
	slowFor = 15 * time.Second
	// tolerance is how many times the best proxy's cost another may have, and still get its turn.
	tolerance = 2
	// negligible is added to durations before they are compared, so that the jitter of a fast site makes no proxy slow.
	negligible = 25 * time.Millisecond
	// minSamples is how many requests a host must have served before its typical duration is known.
	minSamples = 5
	// minStall is the age from which an unfinished request can make its proxy slow.
	minStall = time.Second
)

// delivery is how long a proxy's latest requests took, from their start to the end of the response.
type delivery struct {
	// ratios compares each of them with what is typical for its host. One slow page does not make a proxy slow, so
	// the best ratio counts.
	ratios [3]float64
	took   time.Duration
	at     time.Time
	// requests counts those in progress, apart from tunnels. None has ended since stalledSince, and stall compares that
	// time with what is typical. It counts only until one ends, because that may have been one slow page.
	requests     int
	stalledSince time.Time
	stall        float64
	// seemsHung is true if one of them is overdue; see Broker.SuspectHung.
	seemsHung bool
}

type typicalKey struct{ host, namespace string }

// typical is a moving average of the durations of a host's requests, which outliers barely move.
type typical struct {
	duration time.Duration
	samples  int
	// lastServed is the time of the latest response that was not an error. errorShare is a moving average of the share of errors.
	lastServed time.Time
	errorShare float64
	// latest is the proxy of the latest response.
	latest *proxy
}

func (f *fleet) typicalOf(host string, p *proxy) *typical {
	key := typicalKey{host, access.NamespaceOf(p.Name)}

	t, _ := f.typical.Get(key)
	if t == nil {
		t = &typical{}
		f.typical.Set(key, t)
	}

	return t
}

// begin counts the use of s as in progress, until end is called.
func (p *proxy) begin(s *Slot, tunnel bool, now time.Time) {
	s.timed = !tunnel
	if !s.timed {
		return
	}

	if p.delivery.requests == 0 {
		p.delivery.stalledSince = now
	}

	p.delivery.requests++
}

func (p *proxy) end(s *Slot, now time.Time) {
	if s.timed {
		s.timed = false
		p.delivery.requests--
		p.delivery.stall = 0
		p.delivery.seemsHung = false
		p.delivery.stalledSince = now
	}
}

// stalled reports whether p has requests in progress, and has finished none for minStall.
func (p *proxy) stalled(now time.Time) bool {
	return p.delivery.requests > 0 && now.Sub(p.delivery.stalledSince) >= minStall
}

// noteStall counts the age of p's unfinished requests towards its slowness. A proxy that finishes nothing would
// otherwise never count as slow.
func (f *fleet) noteStall(p *proxy, host string, now time.Time) {
	d := &p.delivery

	age := now.Sub(d.stalledSince)
	if !p.stalled(now) {
		return
	}

	t := f.typicalOf(host, p)

	ratio := float64(age+negligible) / float64(t.duration+negligible)
	if t.samples >= minSamples && ratio > max(2*tolerance, p.slowness(now)) {
		d.stall = ratio
		d.took = age
		f.slowUntil = now.Add(slowFor)
	}
}

// record adds a request that p has served.
func (p *proxy) record(host *typical, took time.Duration, now time.Time) {
	if host.samples >= minSamples {
		d := &p.delivery
		copy(d.ratios[1:], d.ratios[:])
		d.ratios[0] = float64(took+negligible) / float64(host.duration+negligible)
		d.took = took
		d.at = now
	}
	// Limiting each step keeps the average near that of the fast proxies, even if more than half are slow.
	if host.samples >= minSamples {
		took = min(took, host.duration*3/2+time.Millisecond)
	}
	host.samples = min(host.samples+1, 16)
	host.duration += (took - host.duration) / time.Duration(host.samples)
}

// slowness returns how many times as long as is typical p takes for a request. It is at least 1.
func (p *proxy) slowness(now time.Time) float64 {
	ratio := slices.Min(p.delivery.ratios[:])
	if ratio <= 1 || now.Sub(p.delivery.at) > slowFor {
		ratio = 1
	}

	return max(ratio, p.delivery.stall)
}

// load counts this gateway's requests and tunnels on p.
func (p *proxy) load() int { return len(p.slots) - len(p.idle) + p.ordering }

// prefersWaiting reports whether w is better off waiting for a faster proxy than joining the load of the slow proxy p.
// It waits as long as p takes, so a crawl that needs the slow proxies too still gets them. Beyond a second, it waits
// ever longer, because p may lack bandwidth, and more load would then only run its requests into clients' timeouts.
func (w *waiter) prefersWaiting(p *proxy, load int, now time.Time) bool {
	if load == 0 || w.fastest == 0 || p.slowness(now) <= tolerance*w.fastest {
		return false
	}
	took := p.delivery.took.Seconds()
	return w.waited(now).Seconds() < min(took*max(took, 1), w.halfWait.Seconds())
}

// TypicalDuration returns how long a request to host takes through proxies like that of s. It returns 0 if that is
// unknown, or if the host's rate is limited, which makes even a slow proxy worth using.
func (b *Broker) TypicalDuration(s *Slot, host string) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()

	t := b.fleet.typicalOf(host, s.proxy)
	if t.samples < minSamples || b.fleet.limited(host) {
		return 0
	}

	return t.duration
}
