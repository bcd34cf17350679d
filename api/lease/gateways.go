package lease

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// replacedAfter is how long a gateway must have been silent before a new process at its place ends its leases.
	// A gateway that has closed its listener to shut down still sends heartbeats.
	replacedAfter = 2 * reservation.SilentAfter
	// graceMargin covers the time between a gateway's last use of its share and the request's arrival.
	graceMargin = time.Second
	// shareRecord is the site name of the kindUsage records that hold the gateways' shares. No host has that name. An
	// older release ignores such a record, whereas it could not open a journal with a new kind.
	shareRecord = "gateway share"
)

// gateway is a gateway that holds a share of every site limit; see reservation.Share.
type gateway struct {
	id    string
	share reservation.Share
	grace time.Duration
	// tokens holds the clients whose tokens the gateway uses. It is empty after a restart, until the gateway calls.
	tokens map[string]gatewayToken
	// sent is the latest response, and confirmed the latest one that the gateway is known to have.
	sent, confirmed response
	// uses is the gateway's report on the recalled sites, as of confirmed.
	uses map[reservation.SiteID]reservation.SiteUse
	// settled is when the gateway last held no more than it was granted.
	settled instant
	// ended is set once the gateway can no longer spend its share. Its last requests still count until the alarm fires
	// again. If stopping is set, the process is gone by then.
	ended, stopping bool
	alarm           alarm
}

type gatewayToken struct {
	reservation.Caller
	seen instant
}

// response identifies the response to a heartbeat. recalls is Engine.recalls at the time.
type response struct {
	sequence, recalls int
	at                instant
}

// Heartbeat records a gateway's heartbeat, and returns what the gateway may spend. The share is durable.
func (e *Engine) Heartbeat(_ context.Context, who reservation.Caller, h reservation.Heartbeat) (reservation.Allowance, error) {
	now, err := e.begin()
	if err != nil {
		return reservation.Allowance{}, err
	}
	e.endRecalls(now)
	var allowance reservation.Allowance
	// A heartbeat that the gateway gave up on may arrive after its successor.
	if g := e.gatewayOf(h.Gateway, who.Client, now); g != nil && h.Sequence > g.sent.sequence {
		g.tokens[who.Client] = gatewayToken{who, now}
		g.receive(e, h, now)
		e.endPredecessors(g, now)
		allowance = e.renewShare(g, h, now)
	}
	e.retimeRecalled(now)
	return allowance, e.finish()
}

// gatewayOf finds or adds a gateway. It returns nil if the client has more gateways than there are parts.
func (e *Engine) gatewayOf(id, client string, now instant) *gateway {
	if g := e.gateways[id]; g != nil || len(e.gatewaysByToken()[client]) > reservation.Parts {
		return g
	}
	g := e.addGateway(id)
	if len(e.gateways) == 1 {
		e.recallAll(now)
	}
	return g
}

func (e *Engine) addGateway(id string) *gateway {
	g := &gateway{id: id, tokens: map[string]gatewayToken{}, confirmed: response{at: never}}
	g.alarm.handler = g
	e.gateways[id] = g
	return g
}

// gatewaysByToken returns the gateways that use each client's token, in the order of their IDs.
func (e *Engine) gatewaysByToken() map[string][]*gateway {
	all := map[string][]*gateway{}
	for _, id := range slices.Sorted(maps.Keys(e.gateways)) {
		for client := range e.gateways[id].tokens {
			all[client] = append(all[client], e.gateways[id])
		}
	}
	return all
}

func (g *gateway) receive(e *Engine, h reservation.Heartbeat, now instant) {
	if h.Confirms > 0 && h.Confirms == g.sent.sequence {
		g.confirmed, g.uses = g.sent, h.Sites
		// The gateway wrote h after it had that response, however long h was delayed.
		e.expireLeasesOf(g, g.confirmed.at-h.OldestRenewal, now)
	}
	g.sent, g.ended, g.stopping = response{h.Sequence, e.recalls, now}, false, h.Stopping
	g.grace = max(time.Duration(h.GraceSeconds)*time.Second, reservation.StandbyAfter)
	e.schedule(&g.alarm, now+g.grace+graceMargin)
	maps.DeleteFunc(g.tokens, func(_ string, t gatewayToken) bool { return now-t.seen > g.grace })
}

// renewShare grants g its fair share, as far as the other gateways have given that up.
func (e *Engine) renewShare(g *gateway, h reservation.Heartbeat, now instant) reservation.Allowance {
	a := reservation.Allowance{Recalled: map[reservation.SiteID]bool{}}
	if !h.Leave {
		a.Share = e.fairShare(g, now)
	}
	for _, other := range e.gateways {
		if other != g {
			a.Share &^= other.share
		}
	}
	// A gateway retains the parts that its requests still occupy, but no longer than it could by falling silent.
	held := a.Share | h.Holds&g.share
	if held == a.Share || now-g.settled > g.grace+reservation.UsageWindow {
		held, g.settled = a.Share, now
	}
	if held != g.share {
		g.share = held
		e.stageChange(g.change())
	}
	for s := range e.recalled {
		a.Recalled[s.id] = g.uses[s.id].Keep && float64(s.active) <= s.available("", nil).concurrent
	}
	if h.Leave {
		g.fire(e, now)
	}
	return a
}

// endPredecessors frees the leases and the share of a gateway that crashed, once g has taken its place.
func (e *Engine) endPredecessors(g *gateway, now instant) {
	place, _, _ := strings.Cut(g.id, "/")
	for _, other := range e.gateways {
		if !other.ended && now-other.sent.at >= replacedAfter && strings.HasPrefix(other.id, place+"/") {
			other.stopping = true
			other.fire(e, now)
		}
	}
}

// fire runs when the gateway can no longer spend its share, and again when its last requests have stopped counting.
func (g *gateway) fire(e *Engine, now instant) {
	if g.stopping {
		e.expireLeasesOf(g, -never, now)
	}
	if g.ended || g.share == 0 {
		e.unschedule(&g.alarm)
		delete(e.gateways, g.id)
		e.stageChange(Change{Kind: kindUsage, Key: g.change().Key})
	} else {
		g.ended = true
		e.schedule(&g.alarm, now+reservation.UsageWindow)
	}
	e.retimeRecalled(now)
	e.endRecalls(now)
}

// expireLeasesOf ends the leases of g that were last granted or renewed before the given time.
func (e *Engine) expireLeasesOf(g *gateway, before, now instant) {
	for _, p := range e.fleet.proxies {
		for r := range p.leases {
			if r.gateway == g.id && r.expires-r.ttl < before && r.expires > now {
				r.expires = now
				e.schedule(&r.alarm, now)
			}
		}
	}
}

func (g *gateway) change() Change {
	v := appendText(appendText(newValue(), shareRecord), g.id)
	v = appendNumber(appendNumber(v, int64(g.grace)), int64(g.share)) // #nosec G115 -- a share has 60 bits
	return Change{Kind: kindUsage, Key: shareRecord + " " + g.id, Value: v}
}

// linkGateways gives each journaled gateway a whole grace period, because the time of its last heartbeat is not stored.
func (e *Engine) linkGateways() {
	for _, g := range e.gateways {
		g.sent.at, g.settled = e.now(), e.now()
		e.schedule(&g.alarm, e.now()+g.grace+graceMargin)
	}
}
