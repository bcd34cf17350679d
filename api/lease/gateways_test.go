package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/internal/pkg/reservation"
)

// member plays a gateway's part in the heartbeats.
type member struct {
	w    *fixture
	last reservation.Allowance
	next reservation.Heartbeat
}

func (w *fixture) join(id string) *member {
	m := &member{w: w, next: reservation.Heartbeat{Gateway: id, GraceSeconds: 120}}
	m.beat()
	m.beat()
	return m
}

func (m *member) beat(uses ...reservation.SiteUse) reservation.Allowance {
	m.w.t.Helper()
	m.next.Sequence++
	m.next.Confirms, m.next.Holds, m.next.Sites = m.last.Stamp, m.last.Share, uses
	var err error
	m.last, err = m.w.Heartbeat(m.w.t.Context(), m.next)
	m.w.must(err)
	return m.last
}

// grantsWithin counts the leases for shop that the engine grants in a time, while the given members stay in contact.
func (w *fixture) grantsWithin(d time.Duration, inContact ...*member) (n int) {
	for range d / (50 * time.Millisecond) {
		for _, m := range inContact {
			m.beat()
		}
		g, err := w.Acquire(w.t.Context(), request(target("shop"), func(r *lease.Request) { r.Reservation = true }))
		if err == nil {
			w.release(g.Leases[0].ID)
			n++
		}
		w.advance(50 * time.Millisecond)
	}
	return n
}

func TestGatewayGetsItsShareOnlyOnceAnotherHasGivenItUp(t *testing.T) {
	w := newWithLimits(t)
	a := w.join("a/1")
	w.assertEqual("share of the only gateway", reservation.AllGateways, a.last.Share)
	b := w.join("b/1")
	half := reservation.AllGateways / 2
	w.assertEqual("shares before the confirmation", []reservation.Share{half, 0}, []reservation.Share{a.beat().Share, b.beat().Share})
	w.assertEqual("shares after it", []reservation.Share{half, half}, []reservation.Share{a.beat().Share, b.beat().Share})
	b.next.Leave = true
	b.beat()
	w.assertEqual("share after the other left", reservation.AllGateways, a.beat().Share)
}

func TestShareOfACutOffGatewayIsWithheldAcrossARestart(t *testing.T) {
	budget := lease.Budget{Target: "shop", PerMinute: 300}
	w := newWithLimits(t, budget)
	g := w.join("a/1")
	w.grantsWithin(time.Second, g)
	w.assertEqual("grants in 10 s while recalled", 50, w.grantsWithin(10*time.Second, g))
	w.grantsWithin(3 * time.Second)
	w.assertEqual("grants in 10 s while the gateway is cut off", 10, w.grantsWithin(10*time.Second))
	w.restart(time.Hour)
	w.SetBudgets([]lease.Budget{budget})
	w.assertEqual("grants in 10 s after a restart", 10, w.grantsWithin(10*time.Second))
	w.advance(2 * time.Minute)
	w.assertEqual("grants in 10 s after its grace period", 50, w.grantsWithin(10*time.Second))
}

func TestRecallCountsWhatTheGatewayHasSpent(t *testing.T) {
	for name, tt := range map[string]struct {
		budget lease.Budget
		use    reservation.SiteUse
	}{
		"in progress": {lease.Budget{Target: "shop", MaxConcurrent: 10}, reservation.SiteUse{Site: "shop", Open: 3}},
		"per proxy":   {lease.Budget{Target: "shop", PerProxyPerMinute: 5}, reservation.SiteUse{Site: "shop", Spent: true, ByProxy: map[string]int{"uid-a": 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWithLimits(t, tt.budget)
			g := w.join("a/1")
			fill := func() (n int) {
				for ; ; n++ {
					if _, err := w.Acquire(t.Context(), request(target("shop"), func(r *lease.Request) { r.Reservation = true })); err != nil {
						return n
					}
				}
			}
			w.assertEqual("grants from the engine's own part", 2, fill())
			w.assertEqual("recalled", []reservation.SiteID{reservation.IDOf("shop")}, g.beat().Recalled)
			w.assertEqual("grants before the confirmation", 0, fill())
			g.beat(tt.use)
			w.assertEqual("grants after it", 5, fill())
		})
	}
}

func TestRestartedGatewayFreesItsPredecessorsLeases(t *testing.T) {
	w := newWithLimits(t)
	for _, id := range []string{"here/1", "elsewhere/1"} {
		w.join(id)
		w.acquire(ttl(time.Hour), byClient(id), func(r *lease.Request) { r.Reservation, r.Gateway = true, id })
	}
	successor := w.join("here/2")
	w.assertEqual("leases while the predecessor may be shutting down", 2, len(w.list()))
	w.advance(5 * time.Second)
	successor.beat()
	left := w.list()
	w.assertEqual("clients with leases", []any{1, "elsewhere/1"}, []any{len(left), left[0].Client})
}
