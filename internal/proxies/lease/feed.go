package lease

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

// feedLength is the minimum number of changes that the feed retains for its readers, the gateways. A reader that
// needs an older change than the feed still has gets a full snapshot.
const feedLength = 8192

const (
	// readerIdle is how long after its last poll a reader counts as stopped.
	readerIdle = 10 * time.Second
	maxReaders = 1024
	// maxRejections is how many reports of a ban or rate limit are stored per rotating proxy. If more arrive
	// between two polls, a gateway misses the oldest.
	maxRejections = 32
)

// feed is the log of proxy changes that gateways poll; a gateway is a reader of the feed. The feed exists only in
// memory, so a reader's position in it means nothing to a new engine. Each engine therefore gives its feed a
// random ID, the epoch. A reader that polls with a different epoch gets a full snapshot.
type feed struct {
	epoch string
	// log holds the subject of each change. start is the feed position of log[0].
	start int
	log   []feedEntry
	// pulse counts the events that wake the readers. Every proxy change in the log is such an event. So is a change
	// to the queue of waiting lease requests, although it is not logged.
	pulse int
	// changed is closed when pulse is next incremented. It is nil while no reader waits.
	changed chan struct{}
	// readers holds the last poll of each gateway. polled is closed at the next poll by any gateway.
	// AwaitGateways creates that channel when it has to wait.
	readers map[string]reader
	polled  chan struct{}
}

// feedEntry names a proxy that changed, or a host that was cleared.
type feedEntry struct {
	uid, clearedHost string
}

type reader struct {
	position int
	seen     instant
}

// Feed returns the changes since poll.Since. If there are none, it waits until there is one, the engine stops, or
// ctx is done.
//
// If any gateway holds a lease, Feed also returns when the queue of lease requests changes. The gateway can then
// release a proxy that a queued request needs.
func (e *Engine) Feed(ctx context.Context, poll reservation.Poll) (reservation.Update, error) {
	now, err := e.lock()
	if err != nil {
		return reservation.Update{}, err
	}
	since := poll.Since
	e.feed.acknowledge(poll, now)
	if since == e.feed.cursor() {
		if e.feed.changed == nil {
			e.feed.changed = make(chan struct{})
		}
		changed := e.feed.changed
		e.unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-e.stopped:
		}

		if _, err := e.lock(); err != nil {
			return reservation.Update{}, err
		}
	}
	defer e.unlock()
	return e.update(since), nil
}

// AwaitGateways waits until every gateway has applied all changes made so far. The API uses it to make a
// cooldown take effect before it responds. A gateway that still lags at the deadline of ctx is treated as
// stopped, and is not waited for until it polls again.
func (e *Engine) AwaitGateways(ctx context.Context) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f := &e.feed
	position := f.cursor().Position
	for {
		now, expired, lagging := e.now(), errors.Is(ctx.Err(), context.DeadlineExceeded), false
		for name, r := range f.readers {
			if behind := r.position < position; behind && expired || now-r.seen > readerIdle {
				delete(f.readers, name)
			} else if behind {
				lagging = true
			}
		}
		if !lagging || ctx.Err() != nil {
			return
		}
		e.awaitPoll(ctx)
	}
}

func (e *Engine) awaitPoll(ctx context.Context) {
	if e.feed.polled == nil {
		e.feed.polled = make(chan struct{})
	}
	polled := e.feed.polled
	e.mu.Unlock()
	defer e.mu.Lock()
	select {
	case <-polled:
	case <-ctx.Done():
	}
}

func (f *feed) acknowledge(poll reservation.Poll, now instant) {
	if f.readers == nil || len(f.readers) >= maxReaders {
		f.readers = map[string]reader{}
	}
	r := reader{position: -1, seen: now}
	if poll.Since.Epoch == f.epoch {
		r.position = poll.Since.Position
	}
	if f.readers[poll.Reader] = r; f.polled != nil {
		close(f.polled)
		f.polled = nil
	}
}

func (e *Engine) update(since reservation.Cursor) reservation.Update {
	f := &e.feed
	u := reservation.Update{Cursor: f.cursor(), Wanted: e.wanted()}
	u.Snapshot = since.Epoch != f.epoch || since.Position < f.start || since.Position > u.Cursor.Position
	if u.Snapshot {
		e.addSnapshot(&u)
		return u
	}
	seen := map[feedEntry]bool{}
	for _, change := range f.log[since.Position-f.start:] {
		switch p := e.fleet.proxies[change.uid]; {
		case seen[change]:
		case change.clearedHost != "":
			u.Cleared = append(u.Cleared, shares.IDOf(change.clearedHost))
		case p != nil:
			u.Proxies = append(u.Proxies, p.state())
		default:
			u.Removed = append(u.Removed, change.uid)
		}
		seen[change] = true
	}
	return u
}

func (e *Engine) addSnapshot(u *reservation.Update) {
	u.Limits = map[string]shares.Limit{}
	for _, p := range e.fleet.proxies {
		u.Proxies = append(u.Proxies, p.state())
	}
	for pattern, l := range e.budgets {
		u.Limits[pattern] = l.forGateways()
		if l.any() {
			u.Budgeted = append(u.Budgeted, pattern)
		}
	}
}

// State converts c to the form that gateways receive. The result is marked as available and has no cooldowns.
func (c Candidate) State() reservation.Proxy {
	return reservation.Proxy{
		UID: c.UID, Name: c.Key, Address: net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))), Attributes: c.Attributes,
		Placeholders: c.Placeholders, MaxLeases: c.MaxLeases, Rotating: c.Rotating, Managed: c.Managed, Available: true,
		RevealsClient: c.RevealsClient,
	}
}

func (p *proxy) state() reservation.Proxy {
	s := p.State()
	s.Rejections = p.rejections
	s.Unhealthy = !p.Healthy
	s.Draining = p.Draining && p.Healthy && !p.coolingDown(AllTargets)
	s.Available, s.Cooldowns = p.available(), make(map[string]reservation.Cooldown, len(p.cooldowns))
	for target, c := range p.cooldowns {
		switch {
		case p.banned(target):
			s.Cooldowns[target] = reservation.Banned
		case c.blocking:
			s.Cooldowns[target] = reservation.Cooling
		default:
			s.Cooldowns[target] = reservation.TrialDue
		}
	}
	return s
}

func (f *feed) cursor() reservation.Cursor {
	return reservation.Cursor{Epoch: f.epoch, Position: f.start + len(f.log), Pulse: f.pulse}
}

// recordChange records that the state of p changed.
func (f *feed) recordChange(p *proxy) { f.record(feedEntry{uid: p.UID}) }

func (f *feed) record(change feedEntry) {
	if len(f.log) >= 2*feedLength {
		f.start, f.log = f.start+feedLength, slices.Delete(f.log, 0, feedLength)
	}
	f.log = append(f.log, change)
	f.wake()
}

// publishRejection passes a ban or rate limit that was reported on a rotating proxy to the gateways.
func (f *feed) publishRejection(p *proxy, r *record, rep Report) {
	exit := reservation.SessionID(r.id, r.client, sessionName(r.session), r.exit)
	latest := p.rejections[max(0, len(p.rejections)+1-maxRejections):]
	p.rejections = append(slices.Clip(latest), reservation.Rejection{ID: rand.Text(), Target: rep.Target, Exit: exit, Banned: rep.Result == ResultBanned})
	f.recordChange(p)
}

// reset starts a new epoch, so that every reader gets a full snapshot.
func (f *feed) reset() {
	f.epoch = rand.Text()
	f.wake()
}

func (f *feed) wake() {
	f.pulse++
	if f.changed != nil {
		close(f.changed)
		f.changed = nil
	}
}
