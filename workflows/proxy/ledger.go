package proxy

import (
	"slices"
	"time"

	"example.com/fairlead/temporal/wire"
)

// Record is a ledger entry with what was seen of its instance.
type Record struct {
	wire.Entry
	// Fresh: its Create may run now; the entry is written or about to be.
	Fresh bool `json:"fresh,omitempty"`
	// Sent: a Create was sent to the provider.
	Sent bool `json:"sent,omitempty"`
	// LostUntil is the time until which an attempt may still run that nobody waits for
	// any more; no later attempt says anything about it.
	LostUntil time.Time `json:"lostUntil,omitzero"`
	// Waits counts the waits for it that ended without what was waited for.
	Waits int `json:"waits,omitempty"`
	// Seen is the provider's last word; State is empty before the first look.
	Seen wire.Instance `json:"seen"`
	// Deleting: the provider accepted the deletion.
	Deleting bool `json:"deleting,omitempty"`
	// Disowned: the provider was asked to take our marks off it.
	Disowned bool `json:"disowned,omitempty"`
	// Marked: it could not.
	Marked bool `json:"marked,omitempty"`
	// Prepared: Prepare has succeeded, with the provider settings PreparedWith.
	Prepared     bool   `json:"prepared,omitempty"`
	PreparedWith string `json:"preparedWith,omitempty"`
	// Unused: no Create can have been sent, and no resources were inherited, so the
	// entry can be removed even if its place is unreachable or does not exist.
	Unused bool `json:"unused,omitempty"`
	// Unresponsive: the instance was deleted because of replacement.unhealthyAfter.
	Unresponsive bool `json:"unresponsive,omitempty"`
	// Purged: the last Delete retained nothing for a replacement.
	Purged bool `json:"purged,omitempty"`
	// Vacant: the instance is gone, but resources such as its static address remain.
	// The entry stays until a replacement inherits them or a Delete purges them.
	Vacant bool `json:"vacant,omitempty"`
	// Tracked: this chain of runs has sent every Create of the instance.
	Tracked bool `json:"tracked,omitempty"`
	// BootingSince is when the instance was first seen waiting for an address, or zero.
	BootingSince time.Time `json:"bootingSince,omitzero"`
}

// unite takes an entry into the ledger. A provider knows an instance by place and
// name: of two entries about the same one, the newer incarnation is it.
func (s *State) unite(e wire.Entry) {
	there := slices.IndexFunc(s.Ledger, func(r Record) bool {
		return r.Provider == e.Provider && r.Place == e.Place && r.Name == e.Name
	})
	theirs := Record{Entry: e, Sent: true, LostUntil: e.AttemptUntil}
	if there < 0 {
		s.Ledger = append(s.Ledger, theirs)
		return
	}
	r := &s.Ledger[there]
	r.Unused, r.Tracked = false, false
	if e.Incarnation > r.Incarnation {
		theirs.LostUntil = later(theirs.LostUntil, r.AttemptUntil)
		*r = theirs
	} else {
		r.LostUntil = later(r.LostUntil, e.AttemptUntil)
	}
	r.AttemptUntil = later(r.AttemptUntil, r.LostUntil)
}

// lostAttemptEnds is when an attempt that began before now must have ended.
func lostAttemptEnds(now time.Time) time.Time {
	return now.Add(wire.CreateAttempt + wire.AttemptSlack + time.Second).Truncate(time.Second)
}

// see takes in what the provider said. The hash is the one that the instance was
// made with, whatever the ledger had hoped for; one of another version proves no
// difference.
func (r *Record) see(i wire.Instance) {
	r.Seen = i
	if i.Hash != "" && (r.Hash == "" || hashVersion(i.Hash) == hashVersion(r.Hash)) {
		r.Hash = i.Hash
	}
}

// unserved says whether no provider can be asked about r.
func (s *State) unserved(r *Record, want wire.Claim) bool {
	return slices.Contains(want.Unserved, r.Provider)
}

// mistaken says whether r, should the provider know it, was only once not found.
func (s *State) mistaken(r *Record) bool {
	return !r.Deleting && r.Seen.State == wire.StateGone
}

// lose records that a Create may be running whose result will not be received.
func (r *Record) lose(now time.Time) {
	r.Unused = false
	r.LostUntil = later(r.LostUntil, earlier(r.AttemptUntil, lostAttemptEnds(now)))
}

// lose notes that for every instance.
func (s *State) lose(now time.Time) {
	for i := range s.Ledger {
		s.Ledger[i].lose(now)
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

// drop forgets an instance that the provider confirmed to be gone.
func (s *State) drop(e wire.Entry, now time.Time) {
	if r := s.find(e); r != nil && !r.Vacant && (r.Unresponsive || r.Seen.State == wire.StateStopped || r.Seen.State == wire.StateGone) {
		s.lost(now)
	}
	s.Ledger = slices.DeleteFunc(s.Ledger, func(r Record) bool { return r.Same(e) })
}

// vanished applies the result of waiting for r's deletion.
func (s *State) vanished(r *Record, seen wire.Instance, now time.Time) {
	switch {
	case seen.State == wire.StateGone:
		entry, retained := r.Entry, seen.Retains && !r.Purged && !s.v4()
		s.drop(entry, now)
		if retained {
			entry.AttemptUntil = time.Time{}
			s.Ledger = append(s.Ledger, Record{Entry: entry, Seen: seen, Vacant: true, Tracked: true})
		}
	case s.mistaken(r): // It exists after all, so get its state.
		r.Seen = wire.Instance{}
	default: // It still exists or was created late, so delete it again.
		r.Deleting = false
		r.Waits++
		r.Seen.Message = seen.Message
	}
}

// enter writes e into the ledger of the state, from where it is published before
// its Create may run.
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
	s.Ledger = append(s.Ledger, Record{Entry: e, Fresh: true, Tracked: true, Unused: want.Prepare && !inherits && !s.v4()})
	s.DeadSince = time.Time{}
	s.Health, s.Drain, s.Suspicion, s.ReplaceSeen = nil, nil, nil, want.Replace
}

// current is the newest record that lives where want says a proxy should live; at
// its provider, when the places there cannot be known.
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

// stray is a record that is not cur: left behind by an edit of provider or place.
func (s *State) stray(cur *Record) *Record {
	for i := range s.Ledger {
		if r := &s.Ledger[i]; r != cur {
			return r
		}
	}
	return nil
}

// entries are the entries to publish.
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

// shown is the record whose instance clients use. As long as nothing may be done about
// it, that is also one that should live elsewhere.
func (s *State) shown(want wire.Claim) *Record {
	cur := s.current(want)
	if n := newest(s.entries()); cur == nil && n != nil && (want.Problem != nil || s.frozen(want)) {
		cur = s.find(*n)
	}
	return cur
}
