package lease

import (
	"context"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

// shareRecord is the site name of the kindUsage records that hold the gateways' shares. No host has that name. An
// older release ignores such a record, whereas it could not open a journal with a new kind.
const shareRecord = "gateway share"

// gateways connects the account of the gateways' shares to the engine's alarms and journal.
type gateways struct {
	*shares.Dealer
	alarm alarm
	// loaded holds the journal's records until the engine's time is known.
	loaded []shares.Record
}

// Heartbeat records a gateway's heartbeat, and returns what the gateway may spend. The share is durable.
func (e *Engine) Heartbeat(_ context.Context, who reservation.Caller, h shares.Heartbeat) (shares.HeartbeatReply, error) {
	now, err := e.lock()
	if err != nil {
		return shares.HeartbeatReply{}, err
	}
	e.endRecalls(now)
	first := e.gateways.Empty()
	if !e.gateways.Admit(h.Gateway, who.Client) {
		return shares.HeartbeatReply{}, e.finish()
	}
	if first {
		e.recallAll(now)
	}

	var response shares.HeartbeatReply
	if share, ok := e.gateways.Heartbeat(h, shares.Token(who), now); ok {
		response = shares.HeartbeatReply{Share: share, Recalled: map[shares.SiteID]bool{}}
		for s := range e.recalled {
			response.Recalled[s.recall.ID] = e.gateways.Keeps(h.Gateway, &s.recall) && float64(s.active) <= s.available("", nil).concurrent
		}
	}
	e.applyShares(now)
	return response, e.finish()
}

func (g *gateways) fire(e *Engine, now instant) {
	g.Expire(now)
	e.applyShares(now)
	e.endRecalls(now)
}

// applyShares carries out the dealer's changes.
func (e *Engine) applyShares(now instant) {
	changes := e.gateways.TakeChanges()
	for _, r := range changes.Records {
		change := Change{Kind: kindUsage, Key: shareRecord + " " + r.Gateway}
		if !r.Deleted {
			v := appendText(appendText(newValue(), shareRecord), r.Gateway)
			change.Value = appendNumber(appendNumber(v, int64(r.Grace)), int64(r.Share)) // #nosec G115 -- a share has 60 bits
		}
		e.stageChange(change)
	}
	for gateway, before := range changes.LostLeases {
		e.expireLeasesOf(gateway, before, now)
	}
	e.scheduleShares(now)
	e.retimeRecalled(now)
}

func (e *Engine) scheduleShares(now instant) {
	if e.gateways.Empty() {
		e.unschedule(&e.gateways.alarm)
	} else {
		e.schedule(&e.gateways.alarm, e.gateways.Deadline(now))
	}
}

// expireLeasesOf ends the leases of a gateway that were last granted or renewed before the given time.
func (e *Engine) expireLeasesOf(gateway string, before, now instant) {
	for _, p := range e.fleet.proxies {
		for r := range p.leases {
			if r.gateway == gateway && r.expires-r.ttl < before && r.expires > now {
				r.expires = now
				e.schedule(&r.alarm, now)
			}
		}
	}
}

func (g *gateways) read(d *decoder) {
	g.loaded = append(g.loaded, shares.Record{Gateway: d.text(), Grace: d.instant(), Share: shares.Share(d.number())}) // #nosec G115 -- a set of bits
}

func (e *Engine) linkGateways() {
	g := &e.gateways
	g.alarm.handler = g
	for _, r := range g.loaded {
		g.Restore(r, e.now())
	}
	g.loaded = nil
	e.scheduleShares(e.now())
}
