package shares

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
)

const (
	// replacedAfter is how long a gateway must have been silent before a new process at its place ends its leases.
	// A gateway that has closed its listener to shut down still sends heartbeats.
	replacedAfter = 2 * SilentAfter
	// graceMargin covers the time between a gateway's last use of its share and the request's arrival.
	graceMargin = time.Second
	// contendFor is how long after waiting for a site's limits a client is dealt bits like a gateway's token.
	contendFor = time.Minute
	// rotateEvery is how often the next token is dealt first. The first bit holds all of a very small limit.
	rotateEvery = 10 * time.Minute

	// maxLeft bounds the gateways whose last heartbeat is remembered.
	maxLeft = 256

	never Instant = math.MinInt64 / 2
)

// Instant is a point in the lease engine's time, which stands still while no engine serves.
type Instant = time.Duration

// Dealer is the API's account of the gateways' shares.
//
// A gateway has no credential of its own, so any token can act as one. The dealer therefore treats a share like leases
// of the gateway's tokens: each token gets an equal turn, within its quota and its namespaces.
type Dealer struct {
	gateways map[string]*gateway
	// left holds the responses with which gateways have left. An earlier heartbeat may arrive afterwards.
	left recent.Map[string, response]
	// contenders holds when each client last waited for a site's limits.
	contenders map[string]Instant
	// recalls counts the recalls so far.
	recalls int
	changes Changes
}

// Token describes an API token that a gateway uses. Quota is 0 if its leases are not limited.
type Token struct {
	Client     string
	Quota      int
	Namespaces access.Namespaces
}

// Record is what must be stored of a gateway.
type Record struct {
	Gateway string
	Share   Share
	Grace   time.Duration
	// Deleted means that the record is no longer needed.
	Deleted bool
}

// Changes lists what the engine must do for the dealer.
type Changes struct {
	// Records must be durable before the response to a heartbeat is sent.
	Records []Record
	// LostLeases holds, by gateway, the time before which its leases were granted or renewed in vain.
	LostLeases map[string]Instant
}

type gateway struct {
	id    string
	share Share
	grace time.Duration
	// tokens is empty after a restart of the API, until the gateway calls.
	tokens map[string]usedToken
	// sent is the latest response, and confirmed the latest one that the gateway is known to have.
	sent, confirmed response
	// uses is the gateway's report on the recalled sites, as of confirmed.
	uses map[SiteID]SiteUse
	// settled is when the gateway last held no more than it was granted.
	settled Instant
	// At the deadline, the gateway can no longer spend its share, and `ended` is set. Its last requests count until a
	// second deadline. If stopping is set, the process is gone by the first.
	deadline        Instant
	ended, stopping bool
}

type usedToken struct {
	Token
	seen Instant
}

// response identifies the response to a heartbeat. recalls is Dealer.recalls at the time.
type response struct {
	sequence, recalls int
	at                Instant
}

// NewDealer returns a Dealer without gateways.
func NewDealer() *Dealer {
	d := &Dealer{gateways: map[string]*gateway{}, contenders: map[string]Instant{}, changes: Changes{LostLeases: map[string]Instant{}}}
	d.left.Limit = maxLeft

	return d
}

// Restore adds a stored gateway. It gets all of the stored grace period, because the time of its last heartbeat is not stored.
func (d *Dealer) Restore(r Record, now Instant) {
	g := d.add(r.Gateway)
	g.share = r.Share & AllGateways
	g.grace = r.Grace
	g.sent.at = now
	g.settled = now
	g.deadline = now + g.grace + graceMargin
}

// Empty reports whether no gateway holds a share.
func (d *Dealer) Empty() bool { return len(d.gateways) == 0 }

// Admit adds a gateway unless it is known. It returns false if the client has more gateways than a share has bits.
func (d *Dealer) Admit(id, client string) bool {
	if d.gateways[id] == nil && len(d.gatewaysByToken()[client]) <= shareBits {
		d.add(id)
	}
	return d.gateways[id] != nil
}

// UsesToken records that a gateway has called with a token.
func (d *Dealer) UsesToken(id string, t Token, now Instant) {
	if g := d.gateways[id]; g != nil {
		g.tokens[t.Client] = usedToken{t, now}
	}
}

// Contends records that a client has to wait for a site's limits.
func (d *Dealer) Contends(client string, now Instant) { d.contenders[client] = now }

// Heartbeat applies the heartbeat of an admitted gateway, and returns its new share. ok is false for a heartbeat that
// the gateway gave up on, and that arrived after its successor.
func (d *Dealer) Heartbeat(h Heartbeat, t Token, now Instant) (share Share, ok bool) {
	g := d.gateways[h.Gateway]
	if h.Sequence <= g.sent.sequence {
		return 0, false
	}

	if last := d.left.Peek(g.id); h.Sequence <= last.sequence && now-last.at < UsageWindow {
		delete(d.gateways, g.id) // Admit took it for a new gateway

		return 0, false
	}

	g.tokens[t.Client] = usedToken{t, now}
	if h.Confirms > 0 && h.Confirms == g.sent.sequence {
		g.confirmed = g.sent
		g.uses = h.Sites
		// The gateway wrote h after it had that response, however long h was delayed.
		d.changes.LostLeases[g.id] = g.confirmed.at - h.OldestRenewal
	}
	g.sent = response{h.Sequence, d.recalls, now}
	g.ended = false
	g.stopping = h.Stopping
	stored := g.record()
	g.grace = max(time.Duration(h.GraceSeconds)*time.Second, StandbyAfter)
	g.deadline = now + g.grace + graceMargin
	maps.DeleteFunc(g.tokens, func(_ string, t usedToken) bool { return now-t.seen > g.grace })
	d.endPredecessors(g, now)

	// The gateway gets its fair share only as far as the others have given that up.
	if !h.Leave {
		share = d.fairShare(g, now)
	}
	for _, other := range d.gateways {
		if other != g {
			share &^= other.share
		}
	}
	// It retains the bits that its requests still occupy, but no longer than it could by falling silent.
	held := share | h.Holds&g.share
	if held == share || now-g.settled > g.grace+UsageWindow {
		held = share
		g.settled = now
	}

	// The grace period is stored too, because a stopping gateway shortens it, and may exit while the API restarts.
	g.share = held
	if g.record() != stored {
		d.changes.Records = append(d.changes.Records, g.record())
	}

	if h.Leave {
		d.left.Set(g.id, g.sent)
		d.end(g, now)
	}
	return share, true
}

// Interrupt records that the API has not run for a time that its clock omits. The gateways have had no response meanwhile,
// so each counts as silent until it confirms a new one.
func (d *Dealer) Interrupt() {
	for _, g := range d.gateways {
		g.sent.at -= SilentAfter
		g.confirmed.at -= SilentAfter
	}
}

// Deadline returns when a gateway next falls silent, or Expire is due. The dealer must not be empty.
func (d *Dealer) Deadline(now Instant) Instant {
	next := -never
	for _, g := range d.gateways {
		next = min(next, g.deadline)
		if !g.silent(now) {
			next = min(next, g.confirmed.at+SilentAfter+1)
		}
	}
	return next
}

// Expire frees the shares whose deadline has passed.
func (d *Dealer) Expire(now Instant) {
	for _, g := range d.gateways {
		if g.deadline <= now {
			d.end(g, now)
		}
	}
}

// TakeChanges returns the changes since its previous call.
func (d *Dealer) TakeChanges() Changes {
	changes := d.changes
	d.changes = Changes{LostLeases: map[string]Instant{}}
	return changes
}

func (d *Dealer) add(id string) *gateway {
	g := &gateway{id: id, tokens: map[string]usedToken{}, confirmed: response{at: never}}
	d.gateways[id] = g
	return g
}

// endPredecessors frees the leases and the share of a gateway that crashed, once g has taken its place.
func (d *Dealer) endPredecessors(g *gateway, now Instant) {
	place, _, _ := strings.Cut(g.id, "/")
	for _, other := range d.gateways {
		if !other.ended && now-other.sent.at >= replacedAfter && strings.HasPrefix(other.id, place+"/") {
			other.stopping = true
			d.end(other, now)
		}
	}
}

// end runs when the gateway can no longer spend its share, and again when its last requests have stopped counting.
func (d *Dealer) end(g *gateway, now Instant) {
	if g.stopping {
		d.changes.LostLeases[g.id] = -never
	}
	if g.ended || g.share == 0 {
		delete(d.gateways, g.id)
		d.changes.Records = append(d.changes.Records, Record{Gateway: g.id, Deleted: true})
		return
	}
	g.ended = true
	g.deadline = now + UsageWindow

	// A restart of the API must not give it another grace period.
	g.grace = 0
	d.changes.Records = append(d.changes.Records, g.record())
}

func (g *gateway) record() Record { return Record{Gateway: g.id, Share: g.share, Grace: g.grace} }

// fairShare deals the bits to the tokens in turn, and each token's bits to its gateways. A token gains nothing from
// more gateways. The bits of a token that only leases directly stay with the API.
func (d *Dealer) fairShare(g *gateway, now Instant) (share Share) {
	holders := d.gatewaysByToken()
	for client, waited := range d.contenders {
		if now-waited >= contendFor {
			delete(d.contenders, client)
		} else if holders[client] == nil {
			holders[client] = nil
		}
	}
	tokens := slices.Sorted(maps.Keys(holders))
	dealt := 0
	for bit := range shareBits {
		if AllGateways&(1<<bit) == 0 {
			continue
		}
		round, index := dealt/len(tokens), dealt%len(tokens)
		gateways := holders[tokens[(index+int(now/rotateEvery))%len(tokens)]]
		if len(gateways) > 0 && gateways[(round+index)%len(gateways)] == g {
			share |= 1 << bit
		}
		dealt++
	}
	return share
}

// gatewaysByToken returns the gateways that use each client's token, in the order of their IDs.
func (d *Dealer) gatewaysByToken() map[string][]*gateway {
	all := map[string][]*gateway{}
	for _, id := range slices.Sorted(maps.Keys(d.gateways)) {
		for client := range d.gateways[id].tokens {
			all[client] = append(all[client], d.gateways[id])
		}
	}
	return all
}
