package proxy

import (
	"slices"
	"time"

	"example.com/fairlead/temporal/wire"
)

// Record is a ledger entry together with the observed state of its instance. The ledger lists every instance of
// the Proxy that exists or may exist, and is published (written to the Proxy's status) as status.instances.
type Record struct {
	wire.Entry
	// Fresh means that the workflow has yet to complete a Create (the provider call that creates or restarts the
	// instance). The entry is already published, or is about to be.
	Fresh bool `json:"fresh,omitempty"`
	// Sent means that a Create was sent to the provider.
	Sent bool `json:"sent,omitempty"`
	// LostUntil is the latest time at which a lost Create attempt, one whose result the workflow will not
	// receive, may still be running. The result of a later attempt does not shorten it.
	LostUntil time.Time `json:"lostUntil,omitzero"`
	// Waits counts consecutive unsuccessful checks of the instance; each one lengthens the next wait. A Get step
	// or an AwaitInstance step (which waits for the instance to start) counts if it finds the instance Provisioning or
	// Unknown. An AwaitDeletion step (which waits for the deletion) counts if it does not confirm the deletion.
	Waits int `json:"waits,omitempty"`
	// Seen is the provider's last report. Its State is empty before the first one.
	Seen wire.Instance `json:"seen"`
	// Deleting means that the provider accepted the deletion.
	Deleting bool `json:"deleting,omitempty"`
	// Disowned means that the provider was asked to remove Fairlead's ownership metadata.
	Disowned bool `json:"disowned,omitempty"`
	// Marked means that removing the ownership metadata failed, so the instance may still have it.
	Marked bool `json:"marked,omitempty"`
	// Prepared means that Prepare, the provider call that precedes Create, has succeeded. PreparedWith is the hash
	// of the provider's settings at that time.
	Prepared     bool   `json:"prepared,omitempty"`
	PreparedWith string `json:"preparedWith,omitempty"`
	// Unused means that the provider holds nothing for this entry: no Create can have been sent, and the entry
	// inherited no resources, such as a static address, from an earlier instance. The entry can be removed without
	// calling the provider, even if its place (zone or host) is unreachable or does not exist.
	Unused bool `json:"unused,omitempty"`
	// Unresponsive means that the instance was deleted because of replacement.unhealthyAfter.
	Unresponsive bool `json:"unresponsive,omitempty"`
	// Purged means that the last Delete also deleted the resources that a replacement could have reused.
	Purged bool `json:"purged,omitempty"`
	// Vacant means that the instance is gone, but resources such as its static address remain. The entry is
	// retained until a replacement inherits them or a Delete purges them.
	Vacant bool `json:"vacant,omitempty"`
	// Tracked means that every Create of the instance was sent by this workflow, in this run or before a
	// continue-as-new. No Create can then be in progress without the workflow knowing of it.
	Tracked bool `json:"tracked,omitempty"`
	// BootingSince is when the instance was first seen waiting for an address, or zero.
	BootingSince time.Time `json:"bootingSince,omitzero"`
}

// mergeEntry adds an entry from the stored status to the ledger. A provider identifies an instance by place and
// name, so only one instance can exist for each such pair. If two entries share a place and name, the ledger
// retains the newer entry, which has the higher Incarnation.
func (s *State) mergeEntry(e wire.Entry, now time.Time) {
	i := slices.IndexFunc(s.Ledger, func(r Record) bool {
		return r.Provider == e.Provider && r.Place == e.Place && r.Name == e.Name
	})
	incoming := Record{Entry: e, Sent: true, LostUntil: e.AttemptUntil}
	if i < 0 {
		s.Ledger = append(s.Ledger, incoming)
		return
	}
	r := &s.Ledger[i]
	r.Unused, r.Tracked = false, false

	if e.Incarnation > r.Incarnation {
		// No further Create is sent for the older entry, although its deadline may allow a day of retries.
		r.AttemptUntil = earlier(r.AttemptUntil, lostAttemptEnds(now))

		incoming.LostUntil = later(incoming.LostUntil, r.AttemptUntil)
		*r = incoming
	} else {
		r.LostUntil = later(r.LostUntil, e.AttemptUntil)
	}
	r.AttemptUntil = later(r.AttemptUntil, r.LostUntil)
}

// refreshFingerprints gives the claim's fingerprint to the instance that matches the spec. Otherwise a Secret that only
// got a new label would be blamed for the next replacement.
func (s *State) refreshFingerprints(c wire.Claim) {
	for i := range s.Ledger {
		if r := &s.Ledger[i]; c.Fingerprint != "" && r.Hash == c.Hash {
			r.Fingerprint = c.Fingerprint
		}
	}
}

// lostAttemptEnds returns the time by which every Create attempt that has already begun must have ended.
func lostAttemptEnds(now time.Time) time.Time {
	return now.Add(wire.CreateAttempt + wire.AttemptSlack + time.Second).Truncate(time.Second)
}

// observe records the provider's report. The spec hash that is stored on the instance replaces the hash in the
// ledger. The exception is a hash with a different version prefix, because hashes of different versions cannot be
// compared.
func (r *Record) observe(i wire.Instance) {
	r.Seen = i
	if i.Hash != "" && (r.Hash == "" || hashVersion(i.Hash) == hashVersion(r.Hash)) {
		r.Hash = i.Hash
	}
}

// recordObservation applies the result of a Get or an AwaitInstance step.
func (s *State) recordObservation(r *Record, seen wire.Instance, now time.Time) {
	r.observe(seen)
	r.trackBoot(now)
	s.Recheck = false

	r.Waits++
	if seen.State != wire.StateProvisioning && seen.State != wire.StateUnknown {
		r.Waits = 0
	}
}

// providerMissing reports whether r's provider is missing from the providers file. want.Unserved lists the missing
// providers, but only while the Proxy is being deleted. At any other time, the result is false.
func (s *State) providerMissing(r *Record, want wire.Claim) bool {
	return slices.Contains(want.Unserved, r.Provider)
}

// unconfirmedGone reports whether the provider did not find r's instance although the workflow has not deleted
// it. A second check may still find the instance.
func (s *State) unconfirmedGone(r *Record) bool {
	return !r.Deleting && r.Seen.State == wire.StateGone
}

// loseAttempt records that a Create may still be running, and that the workflow will not receive its result.
func (r *Record) loseAttempt(now time.Time) {
	r.Unused = false
	r.LostUntil = later(r.LostUntil, earlier(r.AttemptUntil, lostAttemptEnds(now)))
}

// loseAttempts calls loseAttempt for every record.
func (s *State) loseAttempts(now time.Time) {
	for i := range s.Ledger {
		s.Ledger[i].loseAttempt(now)
	}
}

func (s *State) find(e wire.Entry) *Record {
	for i := range s.Ledger {
		if s.Ledger[i].Same(e) {
			return &s.Ledger[i]
		}
	}
	return nil
}

// drop removes e from the ledger. If the instance had stopped, vanished or become unresponsive, it counts against
// the creation budget, which delays new instances after too many losses (see maxRecreations).
func (s *State) drop(e wire.Entry, now time.Time) {
	if r := s.find(e); r != nil && !r.Vacant && (r.Unresponsive || r.Seen.State == wire.StateStopped || r.Seen.State == wire.StateGone) {
		s.recordLoss(now)
	}
	s.Ledger = slices.DeleteFunc(s.Ledger, func(r Record) bool { return r.Same(e) })
}

// recordDeletionWait applies the result of an AwaitDeletion step, which waits for r's deletion.
func (s *State) recordDeletionWait(r *Record, seen wire.Instance, now time.Time) {
	switch {
	case seen.State == wire.StateGone:
		entry := r.Entry
		retained := seen.Retains && !r.Purged
		s.drop(entry, now)
		if retained {
			entry.AttemptUntil = time.Time{}
			s.Ledger = append(s.Ledger, Record{Entry: entry, Seen: seen, Vacant: true, Tracked: true})
		}
	case s.unconfirmedGone(r): // An earlier check missed the instance, but AwaitDeletion found it. Clear Seen to trigger a Get.
		r.Seen = wire.Instance{}
	default: // The instance still exists, or a late Create has recreated it, so delete it again.
		r.Deleting = false
		r.Waits++
		r.Seen.Message = seen.Message
	}
}

// enter adds e to the in-memory ledger, or updates the entry if it is already there. Adding an entry discards the
// state that belongs to the previous instance: its probe result, its wait for leases to drain, and any suspicion
// that its address is banned. The entry must be published before its Create may run.
func (s *State) enter(e wire.Entry, want wire.Claim) {
	if r := s.find(e); r != nil {
		r.Entry, r.Fresh = e, !e.AttemptUntil.IsZero()
		r.AttemptUntil = later(r.AttemptUntil, r.LostUntil)
		return
	}
	before := len(s.Ledger)
	s.Ledger = slices.DeleteFunc(s.Ledger, func(r Record) bool {
		return r.Vacant && r.Provider == e.Provider && r.Place == e.Place && r.Name == e.Name
	})
	inherits := len(s.Ledger) < before
	s.Ledger = append(s.Ledger, Record{Entry: e, Fresh: true, Tracked: true, Unused: want.Prepare && !inherits})
	s.DeadSince = time.Time{}
	s.Health, s.Drain, s.Suspicion, s.ReplaceSeen = nil, nil, nil, want.Replace
}

// current returns the newest record in one of the desired places, or at the desired provider if the places are
// unknown.
func (s *State) current(want wire.Claim) *Record {
	var cur *Record
	for i := range s.Ledger {
		r := &s.Ledger[i]
		if r.Provider == want.Provider && (len(want.Places) == 0 || slices.Contains(want.Places, r.Place)) && (cur == nil || r.Incarnation > cur.Incarnation) {
			cur = r
		}
	}
	return cur
}

// otherRecord returns a record other than cur, such as one left by a change of provider or placement, or nil if
// there is none.
func (s *State) otherRecord(cur *Record) *Record {
	for i := range s.Ledger {
		if r := &s.Ledger[i]; r != cur {
			return r
		}
	}
	return nil
}

// entries returns the ledger entries to publish.
func (s *State) entries() []wire.Entry {
	var out []wire.Entry
	for _, r := range s.Ledger {
		out = append(out, r.Entry)
	}
	return out
}

func newest(ledger []wire.Entry) *wire.Entry {
	var n *wire.Entry
	for i := range ledger {
		if n == nil || ledger[i].Incarnation > n.Incarnation {
			n = &ledger[i]
		}
	}
	return n
}

// statusRecord returns the record of the instance that the status describes and clients use. That may be an
// instance outside the desired places (zones or hosts) if the Proxy is paused, or if want.Problem prevents the
// workflow from acting on the spec.
func (s *State) statusRecord(want wire.Claim) *Record {
	cur := s.current(want)
	if n := newest(s.entries()); cur == nil && n != nil && (want.Problem != nil || s.paused(want)) {
		cur = s.find(*n)
	}
	return cur
}
