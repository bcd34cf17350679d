package lease_test

import (
	"fmt"
	"math/bits"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

var (
	crawlerToken = reservation.Caller{Client: "crawler"}
	shopID       = shares.IDOf("shop")
)

// member plays a gateway's part in the heartbeats.
type member struct {
	w    *fixture
	who  reservation.Caller
	last shares.HeartbeatReply
	next shares.Heartbeat
}

func (w *fixture) join(id string, who reservation.Caller) *member {
	m := &member{w: w, who: who, next: shares.Heartbeat{Gateway: id, GraceSeconds: 120, OldestRenewal: time.Hour}}
	m.beat()
	m.beat()
	return m
}

// beat confirms the previous response, and returns the number of parts in the new share.
func (m *member) beat() (parts int) {
	m.w.t.Helper()
	m.next.Confirms = m.next.Sequence
	m.next.Sequence++
	h := m.next
	if !h.Leave {
		h.Holds |= m.last.Share
	}
	var err error
	m.last, err = m.w.Heartbeat(m.w.t.Context(), m.who, h)
	m.w.must(err)
	return bits.OnesCount64(uint64(m.last.Share))
}

// settle lets the members hand over their parts, and returns how many each has then.
func settle(members ...*member) (parts []int) {
	for range 3 {
		parts = nil
		for _, m := range members {
			parts = append(parts, m.beat())
		}
	}
	return parts
}

// asGateway keeps a request from waiting for a recall, which would block the test.
func asGateway(r *lease.Request) { r.Reservation = true }

// grantsWithin counts the leases for shop that the engine grants in a time, while the given members stay in contact.
func (w *fixture) grantsWithin(d time.Duration, inContact ...*member) (n int) {
	for range d / (50 * time.Millisecond) {
		for _, m := range inContact {
			m.beat()
		}
		g, err := w.Acquire(w.t.Context(), request(target("shop"), byClient("crawler"), asGateway))
		if err == nil {
			w.release(g.Leases[0].ID)
			n++
		}
		w.advance(50 * time.Millisecond)
	}
	return n
}

// fill acquires leases for shop until one is refused, and returns their number.
func (w *fixture) fill() (n int) {
	for ; ; n++ {
		if _, err := w.Acquire(w.t.Context(), request(target("shop"), byClient("crawler"), asGateway)); err != nil {
			return n
		}
	}
}

func TestGatewayGetsItsShareOnlyOnceAnotherHasGivenItUp(t *testing.T) {
	w := newWithLimits(t)
	a := w.join("a/1", crawlerToken)
	w.assertEqual("share of the only gateway", shares.AllGateways, a.last.Share)
	b := w.join("b/1", crawlerToken)
	w.assertEqual("parts before the confirmation", []int{24, 0}, []int{a.beat(), b.beat()})
	w.assertEqual("parts after it", []int{24, 24}, []int{a.beat(), b.beat()})
	b.next.Leave = true
	b.beat()
	w.assertEqual("parts after the other left", 48, a.beat())
}

func TestTwoGatewaysDivideSmallRatesWithoutRoundingThemAway(t *testing.T) {
	w := newWithLimits(t)
	a, b := w.join("a/1", crawlerToken), w.join("b/1", crawlerToken)
	settle(a, b)
	got := map[float64][2]float64{}
	for _, perMinute := range []float64{0.5, 1, 2, 3, 4, 5, 10, 600} {
		l := shares.Limit{PerMinute: perMinute, PerProxy: shares.Unlimited, Concurrent: shares.Unlimited}
		got[perMinute] = [2]float64{a.last.Share.Of(l).PerMinute, b.last.Share.Of(l).PerMinute}
	}
	w.assertEqual("shares", map[float64][2]float64{0.5: {0.5, 0}, 1: {1, 0}, 2: {1, 1}, 3: {1, 1}, 4: {2, 1}, 5: {2, 2}, 10: {4, 4}, 600: {240, 240}}, got)
}

func TestRateThatAGatewayHoldsWhollyIsGrantedOnlyAfterItsRecall(t *testing.T) {
	w := newWithLimits(t, lease.Budget{Target: "shop", PerMinute: 1})
	g := w.join("a/1", crawlerToken)
	w.assertEqual("grants before the confirmation", 0, w.fill())
	w.assertEqual("grants in a minute", 1, w.grantsWithin(time.Minute, g))
}

func TestShareOfACutOffGatewayIsWithheldAcrossARestart(t *testing.T) {
	budget := lease.Budget{Target: "shop", PerMinute: 300}
	w := newWithLimits(t, budget)
	g := w.join("a/1", crawlerToken)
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
		budget        lease.Budget
		use           shares.Limit
		before, after int
	}{
		"in progress": {lease.Budget{Target: "shop", MaxConcurrent: 10}, shares.Limit{Concurrent: 3}, 3, 4},
		"per proxy":   {lease.Budget{Target: "shop", PerProxyPerMinute: 5}, shares.Limit{PerProxy: 1}, 2, 2 * 3},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWithLimits(t, tt.budget)
			g := w.join("a/1", crawlerToken)
			w.assertEqual("grants from the engine's own part", tt.before, w.fill())
			g.beat()
			w.assertEqual("recalled", map[shares.SiteID]bool{shopID: false}, g.last.Recalled)
			w.assertEqual("grants before the confirmation", 0, w.fill())
			g.next.Sites = map[shares.SiteID]shares.SiteUse{shopID: {Limit: tt.use}}
			g.beat()
			w.assertEqual("grants after it", tt.after, w.fill()+w.grantsWithin(55*time.Second, g))
		})
	}
}

func TestTokenGainsNoShareFromMoreGateways(t *testing.T) {
	w := newWithLimits(t)
	var members []*member
	for i := range 10 {
		members = append(members, w.join(fmt.Sprint("many", i, "/1"), reservation.Caller{Client: "another"}))
	}
	w.assertEqual("parts of the token with one gateway", 24, settle(append(members, w.join("a/1", crawlerToken))...)[10])
}

func TestWaitingClientGetsItsTurnAgainstAShare(t *testing.T) {
	w := newWithLimits(t, lease.Budget{Target: "shop", PerMinute: 300})
	g := w.join("a/1", reservation.Caller{Client: "another"})
	// The gateway claims to be using all that it ever had.
	g.next.Holds = shares.AllGateways
	g.next.Sites = map[shares.SiteID]shares.SiteUse{shopID: {Limit: shares.Limit{PerMinute: 300}}}
	for range 4 {
		w.grantsWithin(time.Second, g)
		w.advance(50 * time.Second)
	}
	w.grantsWithin(time.Second, g)
	// The two tokens halve the gateways' 80 %, and the engine spends the rest.
	if n := w.grantsWithin(10*time.Second, g); n < 25 || n > 30 {
		t.Errorf("%d grants in 10 s, want 25 to 30 of the limit's 50", n)
	}
}

func TestShareIsWithheldOnlyAsFarAsItsTokenCouldLease(t *testing.T) {
	for name, tt := range map[string]struct {
		who    reservation.Caller
		budget lease.Budget
		grants int
	}{
		"quota":           {reservation.Caller{Client: "another", Quota: 1}, lease.Budget{Target: "shop", MaxConcurrent: 20}, 19},
		"other namespace": {reservation.Caller{Client: "another", Namespaces: access.Namespaces{"elsewhere"}}, lease.Budget{Target: "shop", PerProxyPerMinute: 20}, 2 * 20},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWithLimits(t, tt.budget)
			w.join("a/1", tt.who)
			w.join("b/1", tt.who)
			w.advance(10 * time.Second)
			grants := w.fill() + w.fill()
			if tt.budget.PerProxyPerMinute > 0 {
				grants += w.grantsWithin(59 * time.Second)
			}
			w.assertEqual("grants while the gateways are silent", tt.grants, grants)
		})
	}
}

func TestDeadGatewaysLeasesEndEarlyOnlyWithProof(t *testing.T) {
	w := newWithLimits(t)
	for _, id := range []string{"here/1", "elsewhere/1", "stopping/1"} {
		m := w.join(id, reservation.Caller{Client: id})
		w.acquire(ttl(time.Hour), byClient(id), asGateway, func(r *lease.Request) { r.Gateway = id })
		if id == "stopping/1" {
			m.next.Stopping, m.next.GraceSeconds = true, 20
			m.beat()
		}
	}
	holders := func() map[string]bool {
		clients := map[string]bool{}
		for _, l := range w.list() {
			clients[l.Client] = true
		}
		return clients
	}
	successor := w.join("here/2", crawlerToken)
	w.assertEqual("while the predecessor may be shutting down", map[string]bool{"here/1": true, "elsewhere/1": true, "stopping/1": true}, holders())
	w.advance(5 * time.Second)
	successor.beat()
	w.assertEqual("after a restart in place", map[string]bool{"elsewhere/1": true, "stopping/1": true}, holders())
	w.advance(16 * time.Second)
	w.assertEqual("after the announced exit", map[string]bool{"elsewhere/1": true}, holders())
}

func TestLeaseWhoseGrantWasLostEndsWithoutGrace(t *testing.T) {
	w := newWithLimits(t)
	g := w.join("a/1", crawlerToken)
	of := func(id string) string {
		return w.acquire(ttl(time.Hour), byClient("crawler"), asGateway, func(r *lease.Request) { r.Gateway = id }).ID
	}
	of("a/1")
	held, others := of("a/1"), of("b/1")
	w.restart(time.Minute)
	w.advance(10 * time.Second)
	_, err := w.SyncReservations(t.Context(), "crawler", reservation.Sync{Renew: []string{held}})
	w.must(err)
	g.next.OldestRenewal = 6 * time.Second
	settle(g)
	left := map[string]bool{}
	for _, l := range w.list() {
		left[l.ID] = true
	}
	w.assertEqual("leases", map[string]bool{held: true, others: true}, left)
}
