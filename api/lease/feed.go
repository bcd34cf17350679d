package lease

import (
	"context"
	"crypto/rand"
	"maps"
	"net"
	"slices"
	"strconv"

	"example.com/fairlead/internal/pkg/reservation"
)

// feedLength is how many changes the feed retains at least. A reader further behind gets a snapshot.
const feedLength = 8192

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
}

// Feed returns the changes since a cursor. If there are none, it waits for one until ctx is done.
func (e *Engine) Feed(ctx context.Context, since reservation.Cursor) (reservation.Update, error) {
	if _, err := e.begin(); err != nil {
		return reservation.Update{}, err
	}
	if since == e.feed.cursor() {
		if e.feed.changed == nil {
			e.feed.changed = make(chan struct{})
		}
		changed := e.feed.changed
		e.unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-e.ended:
		}
		if _, err := e.begin(); err != nil {
			return reservation.Update{}, err
		}
	}
	defer e.unlock()
	return e.update(since), nil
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
		Placeholders: c.Placeholders, MaxLeases: c.MaxLeases, Rotating: c.Rotating, Available: true,
	}
}

func (p *proxy) state() reservation.Proxy {
	s := p.State()
	s.Available, s.Cooldowns = p.lendable(), make(map[string]reservation.Cooldown, len(p.cooldowns))
	for target, c := range p.cooldowns {
		switch {
		case p.banned(target):
			s.Cooldowns[target] = reservation.Banned
		case c.resting:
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
