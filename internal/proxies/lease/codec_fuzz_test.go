package lease

import (
	"context"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
)

// staticJournal loads fixed records and discards commits.
type staticJournal []Change

func (s staticJournal) Load(_ context.Context, each func(Change) error) error {
	for _, c := range s {
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}
func (s staticJournal) Commit(context.Context, []Change) error { return nil }
func (s staticJournal) Held() error                            { return nil }
func (s staticJournal) Close() error                           { return nil }

// LoadUsage loads nothing, because CommitUsage discards its changes.
func (staticJournal) LoadUsage(context.Context, func(Change) error) error { return nil }

func (staticJournal) CommitUsage(context.Context, []Change) error { return nil }

// samples returns a change of each kind.
func samples() []Change {
	p := newProxy(Candidate{Key: "crawl/a", UID: "uid-a", Host: "10.0.0.1", Port: 3128, Scheme: "http", Attributes: map[string]string{"region": "eu"}})
	p.bans = []instant{time.Second, time.Minute}
	r := &record{
		id: "l", client: "c", target: "shop", session: "s", key: "k", trial: true, proxy: p.currentSnapshot(), ttl: time.Minute,
		granted: 1, expires: time.Minute, reported: []string{"api"}, alarm: alarm{at: time.Minute},
	}
	ended := *r
	ended.id, ended.ended = "over", ErrProxyGone
	u := &usage{site: &site{name: "shop"}, uid: "uid-a", grants: 2, alarm: alarm{at: time.Minute}}
	return []Change{
		r.change(), ended.change(), p.bansChange(),
		(&session{id: sessionID{"c", "s"}, proxy: p.currentSnapshot()}).change(),
		(&cooldown{proxy: p, target: "shop", result: ResultBanned, until: time.Hour, strikes: 2, trial: "l"}).change(),
		(&keyedGrant{client: "c", key: "k", fingerprint: "f", records: []*record{r}}).change(),
		(&exitRecord{address: "203.0.113.7", target: "shop", source: p.identity(), bannedAt: time.Unix(1, 0), until: time.Hour, strikes: 2}).change(),
		u.change(), ReleasedBudget("shop", 3),
		{Kind: kindTime, Value: make([]byte, 8)},
	}
}

func TestEveryRecordKindLoads(t *testing.T) {
	e, err := Open(t.Context(), staticJournal(samples()), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.Close() }()
	if n := len(e.JournalState()); n != len(samples())-3 || e.exits.byExpiry.Len() != 1 { // all but the time, the released budget and the exit
		t.Errorf("%d of %d records were loaded", n, len(samples()))
	}
}

// FuzzOpen opens an engine on an arbitrary record. Open must name the bad record or return a working engine.
func FuzzOpen(f *testing.F) {
	for _, c := range samples() {
		f.Add(byte(c.Kind), c.Key, c.Value)
	}
	f.Fuzz(func(t *testing.T, kind byte, key string, value []byte) {
		clock := clocktesting.NewFakeClock(time.Unix(0, 0))
		e, err := Open(t.Context(), staticJournal{{Kind: Kind(kind), Key: key, Value: value}}, Options{Clock: clock})
		if err != nil {
			if !strings.HasPrefix(err.Error(), "load the leases: read ") {
				t.Errorf("the error does not name the record: %v", err)
			}
			return
		}
		defer func() { _ = e.Close() }()
		c := Candidate{Key: "crawl/a", UID: "uid-a", Host: "10.0.0.1", Port: 3128, Scheme: "http", MaxLeases: 3, Healthy: true}
		e.SetBudgets([]Budget{{Target: key, PerProxyPerMinute: 1}})
		e.Sync([]Candidate{c})
		_, _ = e.Acquire(t.Context(), Request{Client: "c", Target: key, TTL: time.Minute, Session: "s"})
		clock.Step(time.Minute)
		_, _ = e.List(t.Context(), func(string) bool { return true })
	})
}
