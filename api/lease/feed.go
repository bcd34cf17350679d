package lease

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

// feedLength is how many changes the feed retains at least. A reader further behind gets a snapshot.
const feedLength = 8192

const (
	// readerIdle is how long after its last poll a reader counts as stopped.
	readerIdle = 10 * time.Second
	maxReaders = 1024
	// maxRejections is how many reports on a rotating proxy can arrive between two polls.
	maxRejections = 32
)

// feed lists the proxies whose state changed, for gateways. It is not journaled: each engine has
// its own epoch.
type feed struct {
	epoch string
	// log holds the UIDs of the changes from position start on.
	start int
	log   []string
	// pulse counts the changes of any kind, including those of demand.
	pulse int
	// changed is closed at the next pulse. It is nil while no reader waits.
	changed chan struct{}
	// readers holds the last poll of each gateway. polled is like changed, for the next poll.
	readers map[string]reader
	polled  chan struct{}
}

type reader struct {
	position int
	seen     instant
}

// Feed returns the changes since a cursor. If there are none, it waits for one until ctx is done.
func (e *Engine) Feed(ctx context.Context, poll reservation.Poll) (reservation.Update, error) {
	now, err := e.begin()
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
		if _, err := e.begin(); err != nil {
			return reservation.Update{}, err
		}
	}
	defer e.unlock()
	return e.update(since), nil
}

// AwaitGateways returns once every gateway has applied the changes so far, so that a cooldown is in
// effect when its caller is answered. Gateways that still lag when ctx expires count as stopped.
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
	var uids []string
	if u.Snapshot = since.Epoch != f.epoch || since.Position < f.start || since.Position > u.Cursor.Position; u.Snapshot {
		uids = slices.Collect(maps.Keys(e.fleet.proxies))
		for name, t := range e.targets {
			if t.budget != nil {
				u.Budgeted = append(u.Budgeted, name)
			}
		}
	} else {
		uids = slices.Compact(slices.Sorted(slices.Values(f.log[since.Position-f.start:])))
	}
	for _, uid := range uids {
		if p := e.fleet.proxies[uid]; p != nil {
			u.Proxies = append(u.Proxies, p.state())
		} else {
			u.Removed = append(u.Removed, uid)
		}
	}
	return u
}

// State describes c to a gateway, as an available proxy without cooldowns.
func (c Candidate) State() reservation.Proxy {
	return reservation.Proxy{
		UID: c.UID, Name: c.Key, Address: net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))), Attributes: c.Attributes,
		Placeholders: c.Placeholders, MaxLeases: c.MaxLeases, Rotating: c.Rotating, Managed: c.Managed, Available: true,
	}
}

func (p *proxy) state() reservation.Proxy {
	s := p.State()
	s.Rejections = p.rejections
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

// note records that the state of p changed.
func (f *feed) note(p *proxy) {
	if len(f.log) >= 2*feedLength {
		f.start, f.log = f.start+feedLength, slices.Delete(f.log, 0, feedLength)
	}
	f.log = append(f.log, p.UID)
	f.wake()
}

// reject publishes a report on a rotating proxy.
func (f *feed) reject(p *proxy, r *record, rep Report) {
	exit := reservation.SessionID(r.id, r.client, sessionName(r.session), r.exit)
	latest := p.rejections[max(0, len(p.rejections)+1-maxRejections):]
	p.rejections = append(slices.Clip(latest), reservation.Rejection{ID: rand.Text(), Target: rep.Target, Exit: exit, Banned: rep.Result == ResultBanned})
	f.note(p)
}

// reset makes every reader take a snapshot.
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
