package lease

import (
	"context"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

const (
	maxGateways = 256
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
	id       string
	share    reservation.Share
	grace    time.Duration
	sequence int
	// heard is when the latest heartbeat arrived. confirmed is the latest allowance that the gateway is known to have.
	heard     instant
	confirmed reservation.Stamp
	// uses holds the latest report on the recalled sites, by site name.
	uses map[string]reservation.SiteUse
	// ended is set once the gateway can no longer spend its share. Its last requests still count against the limits
	// per proxy, until the alarm fires again.
	ended bool
	alarm alarm
}

// Heartbeat records a gateway's heartbeat, and returns what the gateway may spend. The share is durable.
func (e *Engine) Heartbeat(_ context.Context, h reservation.Heartbeat) (reservation.Allowance, error) {
	now, err := e.begin()
	if err != nil {
		return reservation.Allowance{}, err
	}
	e.endRecalls(now)
	var allowance reservation.Allowance
	// A heartbeat that the gateway gave up on may arrive after its successor.
	if g := e.gatewayOf(h.Gateway, now); g != nil && h.Sequence > g.sequence {
		g.receive(e, h, now)
		if h.Leave {
			e.removeGateway(g, now)
		} else {
			e.endPredecessors(g, now)
			allowance = e.allowanceOf(g, h, now)
		}
	}
	e.retimeRecalled(now)
	return allowance, e.finish()
}

// gatewayOf finds or adds a gateway. It returns nil if there are too many.
func (e *Engine) gatewayOf(id string, now instant) *gateway {
	if g := e.gateways[id]; g != nil || len(e.gateways) >= maxGateways {
		return g
	}
	g := e.addGateway(id)
	if len(e.gateways) == 1 {
		e.recallAll(now)
	}
	return g
}

func (e *Engine) addGateway(id string) *gateway {
	g := &gateway{id: id, confirmed: reservation.Stamp{Time: never}}
	g.alarm.handler = g
	e.gateways[id] = g
	return g
}

func (g *gateway) receive(e *Engine, h reservation.Heartbeat, now instant) {
	g.sequence, g.heard, g.ended = h.Sequence, now, false
	g.grace = max(time.Duration(h.GraceSeconds)*time.Second, reservation.StandbyAfter)
	e.schedule(&g.alarm, now+g.grace+graceMargin)
	if h.Confirms.Epoch == e.feed.epoch {
		g.confirmed, g.uses = h.Confirms, map[string]reservation.SiteUse{}
	}
	for _, use := range h.Sites {
		if s := e.siteOf(use.Site); s != nil {
			s.charge(use, now)
			if h.Confirms.Epoch == e.feed.epoch {
				g.uses[s.name] = use
			}
		}
	}
}

// allowanceOf gives g an equal share, as far as the other gateways have given theirs up.
func (e *Engine) allowanceOf(g *gateway, h reservation.Heartbeat, now instant) reservation.Allowance {
	free, living := reservation.AllGateways, reservation.Share(1)
	for _, other := range e.gateways {
		if other != g {
			free -= other.share
		}
		if other != g && !other.ended {
			living++
		}
	}
	a := reservation.Allowance{
		Stamp: reservation.Stamp{Epoch: e.feed.epoch, Time: now, Recalls: e.recalls},
		Share: max(0, min(free, reservation.AllGateways/living)),
	}
	if held := max(a.Share, min(h.Holds, g.share)); held != g.share {
		g.share = held
		e.stageChange(g.change())
	}
	for s := range e.recalled {
		a.Recalled = append(a.Recalled, s.id)
		if g.uses[s.name].Keep && s.concurrentLoad("") <= s.limits.concurrent {
			a.Kept = append(a.Kept, s.id)
		}
	}
	return a
}

// endPredecessors frees the leases and the share of a gateway that crashed, once g has taken its place.
func (e *Engine) endPredecessors(g *gateway, now instant) {
	place, _, _ := strings.Cut(g.id, "/")
	for _, other := range e.gateways {
		if other.ended || now-other.heard < replacedAfter || !strings.HasPrefix(other.id, place+"/") {
			continue
		}
		other.fire(e, now)
		for _, r := range e.leases {
			if r.gateway == other.id && r.ended == nil {
				r.expires = now
				r.fire(e, now)
			}
		}
	}
}

// fire runs when the gateway's grace period is over, and again when its last requests have stopped counting.
func (g *gateway) fire(e *Engine, now instant) {
	if g.ended {
		e.removeGateway(g, now)
		return
	}
	g.ended = true
	e.schedule(&g.alarm, now+reservation.UsageWindow)
	e.retimeRecalled(now)
}

func (e *Engine) removeGateway(g *gateway, now instant) {
	e.unschedule(&g.alarm)
	delete(e.gateways, g.id)
	e.stageChange(Change{Kind: kindUsage, Key: g.change().Key})
	e.retimeRecalled(now)
	if len(e.gateways) == 0 {
		for s := range e.recalled {
			s.endRecall(now)
		}
	}
}

func (g *gateway) silent(now instant) bool { return now-g.confirmed.Time > reservation.SilentAfter }

func (g *gateway) change() Change {
	v := appendText(appendText(newValue(), shareRecord), g.id)
	return Change{Kind: kindUsage, Key: shareRecord + " " + g.id, Value: appendNumber(appendNumber(v, int64(g.grace)), int64(g.share))}
}

// linkGateways gives each journaled gateway a whole grace period, because the time of its last heartbeat is not stored.
func (e *Engine) linkGateways() {
	for _, g := range e.gateways {
		g.heard = e.now()
		e.schedule(&g.alarm, g.heard+g.grace+graceMargin)
	}
}
