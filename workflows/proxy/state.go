package proxy

import (
	"cmp"
	"time"

	"example.com/fairlead/temporal/wire"
)

// Version is the plan that new runs follow. A run replays with the version that it
// started with, so a change to the steps, or to when a status is published, must
// check State.Version. Message wording is exempt; see message.
const Version = 6

// Input starts the workflow, and each of its runs after the first.
type Input struct {
	Proxy wire.ProxyRef `json:"proxy"`
	// Version of the plan. Values below 4 mean 4.
	Version int `json:"version,omitempty"`
	// State is what the run before left; nil for the first run.
	State *State `json:"state,omitempty"`
	// Dirty: the run before had not acted on its last signals yet.
	Dirty bool `json:"dirty,omitempty"`
}

// State is what the workflow carries from run to run. All of it that matters can
// be had again from the object and the provider: a terminated workflow loses
// nothing.
type State struct {
	// Version of the plan that this run follows.
	Version   int    `json:"version"`
	ClusterID string `json:"clusterID,omitempty"`
	// Stored is the status that is known to be on the object.
	Stored wire.ProxyStatus `json:"stored"`
	// Ledger holds every instance that exists or may exist.
	Ledger []Record `json:"ledger,omitempty"`
	// ReplaceSeen is the value of the replace annotation that the newest instance
	// answers to.
	ReplaceSeen string       `json:"replaceSeen,omitempty"`
	Health      *wire.Health `json:"health,omitempty"`
	Trouble     *Trouble     `json:"trouble,omitempty"`
	// Drain is the wait for the last lease of an instance that is to be replaced.
	Drain *DrainWait `json:"drain,omitempty"`
	// Recreations are the last times at which the instance was lost by itself.
	Recreations []time.Time `json:"recreations,omitempty"`
	// Sent is the status that was sent last: an answer that was lost, or not waited for, does
	// not make it another writer's.
	Sent *wire.ProxyStatus `json:"sent,omitempty"`
	// Refused is the status that the API server refused for good.
	Refused *wire.ProxyStatus `json:"refused,omitempty"`
	// Bans is the limit of banned reports, as last claimed; nil for none.
	Bans *wire.BanLimit `json:"bans,omitempty"`
	// Suspicion that the address was banned; nil for none.
	Suspicion *Suspicion `json:"suspicion,omitempty"`
	// Look asks for a look at the instance: something hinted that it changed.
	Look bool `json:"look,omitempty"`
	// Rejections are the places that failed to create the instance, oldest first.
	Rejections []rejection `json:"rejections,omitempty"`
	// DeadSince is when the instance stopped responding to probes, or zero.
	DeadSince time.Time `json:"deadSince,omitzero"`
	// Unproven counts the consecutive instances that have not passed a probe.
	Unproven int32 `json:"unproven,omitempty"`
	// Turn is not carried between runs: requesting it again is idempotent.
	Turn turn `json:"-"`
}

// DrainWait is the wait for the last lease of an instance.
type DrainWait struct {
	Incarnation int64     `json:"incarnation"`
	Since       time.Time `json:"since,omitzero"`
	Until       time.Time `json:"until"`
	// Done: the last lease ended before that.
	Done bool `json:"done,omitempty"`
}

// Trouble is why the last call to a provider failed.
type Trouble struct {
	Type    string `json:"type"`
	Message string `json:"message,omitempty"`
	// Config of the provider that failed.
	Config string `json:"config,omitempty"`
	// Key is the message's key if the workflow wrote Message, and empty otherwise.
	Key string `json:"key,omitempty"`
}

func (t *Trouble) message() message { return message{t.Key, t.Message} }

// same compares two failures, ignoring wording.
func (t *Trouble) same(other Trouble) bool {
	return t != nil && t.Type == other.Type && t.Config == other.Config && t.message().identity() == other.message().identity()
}

// explain returns v with the failure as its reason and message.
func (t *Trouble) explain(v view) view {
	v.reason, v.msg = reasonOf(t), t.message()
	if v.reason == wire.ReasonQuota || v.reason == wire.ReasonUnavailable {
		v.phase = wire.PhaseWaiting
	}
	return v
}

// ofEndpoint says whether the verdict may be about somebody else's proxy.
func (s *State) ofEndpoint() bool {
	return s.Health == nil || s.Health.Incarnation == 0
}

// frozen says whether everything is to stay as it is.
func (s *State) frozen(want wire.Claim) bool {
	return want.Paused && !want.Deleting
}

// merge takes in what was read from the object. The ledger becomes the union of
// both sides: neither can have lost an instance that the other knows of.
func (s *State) merge(c wire.Claim, now time.Time) {
	s.ClusterID = cmp.Or(c.Origin, s.ClusterID, c.ClusterID)
	// With an origin, the object is known to be this workflow's, and its ledger must be retained.
	if c.Gone || c.ClusterID != s.ClusterID && c.Origin == "" {
		return
	}
	s.recognize(c.Stored)
	// Not what this workflow wrote: another one did, or a backup was restored.
	if c.Stored.Sequence != s.Stored.Sequence || !equal(c.Stored, s.Stored) {
		s.takeOver(c, now)
	}
	s.heedEdits(c)
	s.heedLimit(c.Bans)
	s.trackDead(now)
	if s.Health != nil && s.Health.Healthy {
		s.Unproven = 0
	}
	if e := c.Endpoint; e != nil && !s.frozen(c) && s.ofEndpoint() {
		s.heedEndpoint(*e)
	}
}

// recognize takes a status for its own that was sent without hearing an answer.
func (s *State) recognize(stored wire.ProxyStatus) {
	if s.Sent != nil && s.Sent.Sequence == stored.Sequence && equal(*s.Sent, stored) {
		s.Stored = *s.Sent
	}
}

// heedEndpoint: another proxy has no verdict yet; that of a new one may come before its
// first status.
func (s *State) heedEndpoint(e wire.Endpoint) {
	if s.Stored.Host != "" && (e.Host != s.Stored.Host || e.Port != s.Stored.Port) {
		s.Health = nil
	}
}

// heedEdits forgets what held for former inputs, or for a provider with other
// settings.
func (s *State) heedEdits(c wire.Claim) {
	edited := c.Inputs != s.Stored.ObservedInputs
	if edited {
		// The edit may have removed the cause of these failures.
		s.Recreations, s.Unproven = nil, min(s.Unproven, 1)
	}
	if edited || s.Trouble != nil && s.Trouble.Config != c.ProviderConfig {
		s.Trouble = nil
	}
	if edited || len(s.Rejections) > 0 && s.Rejections[0].Config != c.ProviderConfig {
		s.Rejections = nil
	}
}

// takeOver makes a status that this chain of runs did not write its own.
func (s *State) takeOver(c wire.Claim, now time.Time) {
	stored := c.Stored
	if p := condition(stored.Conditions, wire.ConditionProvisioned); s.Trouble == nil && p != nil && stored.Phase == wire.PhaseFailed && p.Reason == wire.ReasonPermanent {
		s.Trouble = &Trouble{Type: wire.FailurePermanent, Message: p.Message, Config: c.ProviderConfig}
	}
	for _, e := range stored.Ledger {
		// Whatever its writer had under way began before now: a former chain of runs, or
		// this run before it was reset.
		e.AttemptUntil = earlier(e.AttemptUntil, lostAttemptEnds(now))
		s.unite(e)
	}
	if stored.Sequence > s.Stored.Sequence {
		s.ReplaceSeen, s.Unproven = stored.ObservedReplace, stored.Unproven
	}
	if s.Health == nil {
		s.Health = healthFrom(stored)
	}
	if len(s.Recreations) == 0 {
		s.Recreations = stored.Recreations
	}
	s.resumeDrain(c)
	stored.Sequence = max(stored.Sequence, s.Stored.Sequence)
	s.Stored = stored
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// healthFrom seeds the verdict from a status that another chain of runs wrote.
func healthFrom(st wire.ProxyStatus) *wire.Health {
	c := condition(st.Conditions, wire.ConditionHealthy)
	if c == nil || c.Status == wire.Unknown {
		return nil
	}
	h := &wire.Health{
		Healthy: c.Status == wire.True, Verdict: c.Reason, Message: c.Message,
		LatencyMillis: st.LatencyMillis, ExitIP: st.ExitIP, ProbedAt: st.ProbedAt,
	}
	if n := newest(st.Ledger); n != nil {
		h.Incarnation = n.Incarnation
	}
	return h
}

// healthOf is the verdict on this incarnation, nil when there is none yet.
func (s *State) healthOf(incarnation int64) *wire.Health {
	if s.Health == nil || s.Health.Incarnation != incarnation {
		return nil
	}
	return s.Health
}

// heed takes in a verdict, and says whether it did. A verdict on an instance that
// is not the newest is old news.
func (s *State) heed(h wire.Health) bool {
	var incarnation int64
	if n := newest(s.entries()); n != nil {
		incarnation = n.Incarnation
	}
	if h.Incarnation != incarnation {
		return false
	}
	if s.Health = &h; h.Healthy {
		s.Unproven = 0
	}
	s.Look = s.Look || !h.Healthy && !h.Inconclusive
	return true
}
