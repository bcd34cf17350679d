package lease_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// takeNotices returns and clears the pending notices, each as the proxy's name and the event.
func (w *fixture) takeNotices() []string {
	all := []string{}
	for _, n := range w.Notices() {
		what := " drained"
		if n.Banned {
			what = " banned"
		}
		all = append(all, strings.TrimPrefix(n.Proxy.Key, "crawl/")+what)
	}
	slices.Sort(all)
	return all
}

func TestDrainedNotice(t *testing.T) {
	tests := []struct {
		name string
		then func(w *fixture, first, second lease.Lease)
		want []string
	}{
		{"leases are left", func(w *fixture, first, _ lease.Lease) { w.release(first.ID) }, []string{}},
		{"the last one is released", func(w *fixture, first, second lease.Lease) { w.release(first.ID, second.ID) }, []string{"a drained"}},
		{"the last one expires", func(w *fixture, _, second lease.Lease) {
			w.release(second.ID)
			w.advance(time.Minute)
			w.list()
		}, []string{"a drained"}},
		{"it stops draining before the last one ends", func(w *fixture, first, second lease.Lease) {
			w.Put(candidate("a"))
			w.release(first.ID, second.ID)
		}, []string{}},
		{"the proxy is gone", func(w *fixture, _, _ lease.Lease) { w.sync() }, []string{}},
		{"the address changed", func(w *fixture, _, _ lease.Lease) { w.sync(candidate("a", host("10.0.0.2"))) }, []string{}},
		{"the address changed and it drains", func(w *fixture, _, _ lease.Lease) {
			w.sync(candidate("a", draining, host("10.0.0.2")))
		}, []string{"a drained"}},
		{"an expired one is released", func(w *fixture, first, _ lease.Lease) {
			w.advance(time.Minute)
			w.list()
			w.Notices()
			w.release(first.ID)
		}, []string{}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t, candidate("a"), candidate("b", unhealthy))
			first, second := w.acquire(), w.acquire()
			w.Put(candidate("a", draining))
			tt.then(w, first, second)
			w.assertEqual("notices", tt.want, w.takeNotices())
			w.assertEqual("again", []string{}, w.takeNotices())
		})
	}
	t.Run("begins to drain without leases", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.Put(candidate("a", draining))
		w.assertEqual("notices", []string{"a drained"}, w.takeNotices())
		w.Put(candidate("a", draining, latency(77)))
		w.assertEqual("after an unrelated update", []string{}, w.takeNotices())
		w.restart(0)
		w.assertEqual("after a restart", []string{"a drained"}, w.takeNotices())
	})
}

func TestBannedNotice(t *testing.T) {
	limit := banLimit(2, time.Hour)
	t.Run("is sent when the ban limit is reached", func(t *testing.T) {
		w := newFixture(t, candidate("a", limit), candidate("b"))
		l := w.acquire(target("shop"))
		w.reportBan(l)
		w.reportBan(l) // a duplicate report
		w.assertEqual("facts", 1, w.facts("a").Bans)
		w.assertEqual("notices", []string{}, w.takeNotices())
		w.report(l, lease.Report{Result: lease.ResultBanned, Target: "api"})
		w.assertEqual("facts", 2, w.facts("a").Bans)
		w.assertEqual("notices", []string{"a banned"}, w.takeNotices())
		w.Put(candidate("a", limit, latency(77)))
		w.assertEqual("after an unrelated update", []string{}, w.takeNotices())
		w.restart(0)
		w.assertEqual("facts after a restart", 2, w.facts("a").Bans)
		w.assertEqual("after a restart", []string{"a banned"}, w.takeNotices())
		w.Put(candidate("a", limit, draining))
		w.Put(candidate("a", limit))
		w.assertEqual("after draining stops at the same address", []string{"a banned"}, w.takeNotices())
	})
	t.Run("does not come for bans that are too far apart", func(t *testing.T) {
		w := newFixture(t, candidate("a", limit))
		l := w.acquire(target("shop"), ttl(2*time.Hour))
		w.reportBan(l)
		w.advance(time.Hour + 1)
		w.report(l, lease.Report{Result: lease.ResultBanned, Target: "api"})
		w.assertEqual("notices", []string{}, w.takeNotices())
		w.assertEqual("facts", 1, w.facts("a").Bans)
		w.report(l, lease.Report{Result: lease.ResultBanned, Target: "other"})
		w.assertEqual("notices", []string{"a banned"}, w.takeNotices())
	})
	t.Run("comes when the limit is lowered", func(t *testing.T) {
		w := newFixture(t, candidate("a", limit))
		w.reportBan(w.acquire(target("shop")))
		w.Put(candidate("a", banLimit(1, time.Hour)))
		w.assertEqual("notices", []string{"a banned"}, w.takeNotices())
	})
	t.Run("does not come without a limit", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.reportBan(w.acquire(target("shop")))
		w.assertEqual("facts", 0, w.facts("a").Bans)
		w.assertEqual("notices", []string{}, w.takeNotices())
	})
	t.Run("is forgotten with the address", func(t *testing.T) {
		w := newFixture(t, candidate("a", banLimit(1, time.Hour)))
		l := w.acquire(target("shop"))
		w.reportBan(l)
		w.Put(candidate("a", banLimit(1, time.Hour), host("10.0.0.2")))
		w.reportBan(l)
		w.assertEqual("notices", []string{}, w.takeNotices())
		w.assertEqual("facts", lease.Facts{}, w.facts("a"))
	})
}

func TestNoticedSignalsANewNotice(t *testing.T) {
	ready := func(w *fixture) bool {
		select {
		case <-w.Noticed():
			return true
		default:
			return false
		}
	}
	w := newFixture(t, candidate("a"))
	l := w.acquire()
	w.Put(candidate("a", draining))
	w.assertEqual("woken without a notice", false, ready(w))
	w.release(l.ID)
	w.assertEqual("woken", true, ready(w))
}
