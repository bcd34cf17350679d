package slots

import (
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/reservation"
)

// minPoll is the minimum interval between feed requests, which limits their rate when the state changes
// constantly.
const minPoll = 5 * time.Millisecond

// feed is the broker's subscription to the API's updates about the proxies of some namespaces. All feeds update the
// same fleet.
type feed struct {
	namespaces access.Namespaces
	// known is true, and synced is closed, once the feed has delivered a snapshot.
	known  bool
	synced chan struct{}
	// wanted is the latest Update.Wanted.
	wanted map[string]int
}

// poll applies the updates of f for as long as any account follows it. It uses the token of such an account,
// because the gateway has none of its own.
func (b *Broker) poll(f *feed) {
	poll := reservation.Poll{Reader: rand.Text()}
	for a := b.feedAccount(f); a != nil; a = b.feedAccount(f) {
		started, pause := b.clock.Now(), minPoll
		update, err := post[reservation.Update](b.ctx, b.api, a.token, reservation.PathFeed, poll)
		b.mu.Lock()
		switch {
		case err != nil:
			b.handleAPIError(a, err)
			pause = retryPause
		case !update.Namespaces.Equal(f.namespaces): // the token changed, so the update belongs to another feed
			b.setNamespaces(a, update.Namespaces)
		default:
			poll.Since = update.Cursor
			b.apply(f, update)
		}
		b.mu.Unlock()
		if !sleep(b.ctx, pause-b.clock.Since(started)) {
			return
		}
	}
}

// feedAccount returns an arbitrary account that follows f. If there is none, it removes f and returns nil.
func (b *Broker) feedAccount(f *feed) *account {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range b.accounts {
		if a.feed == f {
			return a
		}
	}
	if !f.known {
		close(f.synced) // a login may be waiting
	}
	b.feeds = slices.DeleteFunc(b.feeds, func(other *feed) bool { return other == f })
	if len(b.feeds) == 0 {
		b.fleet = newFleet()
	}
	return nil
}

func (b *Broker) apply(from *feed, u reservation.Update) {
	f, now := &b.fleet, b.clock.Now()
	if u.Snapshot {
		b.share.Limits = u.Limits
		u.Removed = slices.DeleteFunc(f.setTargets(u), func(uid string) bool { return !from.namespaces.HasKey(f.proxies[uid].Name) })
		b.tunnels.closeBlocked(f)

		if b.options.RulesChanged != nil {
			b.options.RulesChanged(f.rules)
		}
	}

	for _, id := range u.Cleared {
		b.options.Forget(id)
	}
	for _, uid := range u.Removed {
		if p := f.remove(uid); p != nil {
			p.markDoubtful()
			b.tunnels.closeOn(p)
		}
	}
	for _, state := range u.Proxies {
		b.update(state)
	}
	from.wanted = u.Wanted
	wanted := map[string]int{}
	for _, each := range b.feeds {
		maps.Copy(wanted, each.wanted)
	}
	b.slotsToFree = f.setWanted(wanted, now)
	for _, a := range b.accounts {
		b.slotsToFree -= len(a.released)
	}
	b.freeForAPIWaiters(now)
	if !from.known {
		from.known = true
		close(from.synced)
	}
}

func (b *Broker) update(state reservation.Proxy) {
	p := b.fleet.find(state)
	if p.Address != state.Address || p.Rotating != state.Rotating || p.MaxLeases > state.MaxLeases {
		p.markDoubtful()
	}
	for _, r := range state.Rejections {
		if !slices.Contains(p.Rejections, r) {
			p.reject(r)
		}
	}
	b.fleet.set(p, state)
	b.tunnels.closeOn(p)
}

// reject handles a report that a target has banned or rate-limited one exit address of the rotating proxy p. It
// stops the reuse of the slots whose session reaches the target from that address. It also ends the tunnels
// from that address to the target.
func (p *proxy) reject(r reservation.Rejection) {
	for s := range p.slots {
		if s.binding != nil && s.binding.key.host == r.Target && s.exit(s.binding.key.session) == r.Exit {
			s.retired = true
		}
		if s.hold != nil && s.hold.bannedBy(r) {
			s.hold.close(true)
		} else if s.hold != nil && s.hold.rejectedBy(r) {
			s.hold.rejected = true
		}
	}
}

func (s *Slot) exit(session string) string {
	return reservation.SessionID(s.ID, s.Client, session, s.Exit)
}

// markDoubtful stops the reuse of the slots on p, after a feed update suggests that the API may have revoked them.
// The update is not proof, because the API may have granted a slot after it produced the update. So the next
// Broker.sweep renews the slots that are in use, to find out whether they are still valid.
func (p *proxy) markDoubtful() {
	for s := range p.slots {
		s.retired, s.doubtful = true, true
	}
}
