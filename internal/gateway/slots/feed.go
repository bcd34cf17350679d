package slots

import (
	"crypto/rand"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

// minPoll is the minimum interval between feed requests, which limits their rate when the state changes
// constantly.
const minPoll = 5 * time.Millisecond

// followFeed starts polling the API's feed of proxy updates, unless polling is already running. The returned
// channel is closed once the first snapshot has arrived. It requires b.mu.
func (b *Broker) followFeed() <-chan struct{} {
	if b.synced == nil {
		b.synced = make(chan struct{})
		b.tasks.Go(b.poll)
	}
	return b.synced
}

// poll applies the feed's updates for as long as any account exists. It uses any account's token, because the
// gateway has none of its own and every token sees the same feed.
func (b *Broker) poll() {
	poll := reservation.Poll{Reader: rand.Text()}
	for a := b.feedAccount(); a != nil; a = b.feedAccount() {
		started, pause := time.Now(), minPoll
		update, err := post[reservation.Update](b.ctx, b.api, a.token, reservation.PathFeed, poll)
		b.mu.Lock()
		if err != nil {
			b.handleAPIError(a, err)
			pause = retryPause
		} else {
			poll.Since = update.Cursor
			b.apply(update)
		}
		b.mu.Unlock()
		if !sleep(b.ctx, pause-time.Since(started)) {
			return
		}
	}
}

// feedAccount returns an arbitrary account. If there is none, it marks the feed as stopped and returns nil.
func (b *Broker) feedAccount() *account {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range b.accounts {
		return a
	}
	b.synced, b.fleet = nil, newFleet()
	return nil
}

func (b *Broker) apply(u reservation.Update) {
	f := &b.fleet
	if u.Snapshot {
		u.Removed = f.setTargets(u)
	}
	for _, uid := range u.Removed {
		if p := f.remove(uid); p != nil {
			b.markDoubtful(p)
			b.closeTunnels(p)
		}
	}
	for _, state := range u.Proxies {
		b.update(state)
	}
	b.slotsToFree = f.setWanted(u.Wanted)
	for _, a := range b.accounts {
		b.slotsToFree -= len(a.released)
	}
	b.freeForAPIWaiters(b.options.Clock.Now())
	if !f.known {
		f.known = true
		close(b.synced)
	}
}

func (b *Broker) update(state reservation.Proxy) {
	p := b.fleet.find(state)
	if p.Address != state.Address || p.Rotating != state.Rotating || p.MaxLeases > state.MaxLeases {
		b.markDoubtful(p)
	}
	for _, r := range state.Rejections {
		if !slices.Contains(p.Rejections, r) {
			b.reject(p, r)
		}
	}
	b.fleet.set(p, state)
	b.closeTunnels(p)
}

// reject handles a report that a target has banned or rate-limited one exit address of the rotating proxy p. It
// stops the reuse of the slots whose session reaches the target from that address. After a ban, it also aborts the
// tunnels from that address to the target.
func (b *Broker) reject(p *proxy, r reservation.Rejection) {
	for s := range p.slots {
		if s.binding != nil && s.binding.key.host == r.Target && s.exit(s.binding.key.session) == r.Exit {
			s.retired = true
		}
		if h := s.hold; h != nil && r.Banned && h.request.Host == r.Target && s.exit(h.session) == r.Exit {
			h.close(true)
		}
	}
}

func (s *Slot) exit(session string) string {
	return reservation.SessionID(s.ID, s.Client, session, s.Exit)
}

// markDoubtful stops the reuse of the slots on p, after a feed update suggests that the API may have revoked them.
// The update is not proof, because the API may have granted a slot after it produced the update. So the next
// Broker.sweep renews the slots that are in use, to find out whether they are still valid.
func (b *Broker) markDoubtful(p *proxy) {
	for s := range p.slots {
		s.retired, s.doubtful = true, true
	}
}
