package lease_test

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

const bannedIP = "203.0.113.7"

func exitIP(address string) func(*lease.Candidate) {
	return func(c *lease.Candidate) { c.ExitIP = address }
}

func only(name string) func(*lease.Request) {
	return func(r *lease.Request) { r.Only, r.Target = "uid-"+name, "shop" }
}

// afterBan returns a fixture in which the target shop has just banned bannedIP, the exit address of the proxy a.
func afterBan(t *testing.T, others ...lease.Candidate) *fixture {
	w := newFixture(t, append(others, candidate("a", exitIP(bannedIP)))...)
	l := w.acquire(only("a"))
	w.reportBan(l)
	w.release(l.ID)
	return w
}

func (w *fixture) wantCooldowns(name string, want ...lease.Cooldown) {
	w.t.Helper()
	w.assertEqual("cooldowns of "+name, want, w.facts(name).Cooldowns)
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}

func (w *fixture) addressBans() []lease.AddressBan {
	w.t.Helper()
	bans, err := w.AddressBans(w.t.Context())
	w.must(err)
	return bans
}

var firstBan = lease.Cooldown{Target: "shop", Result: lease.ResultBanned, Until: start.Add(lease.DefaultBan), Strikes: 1}

func TestBanFollowsItsAddress(t *testing.T) {
	rotating := func(c *lease.Candidate) { c.Rotating = true }
	for name, tt := range map[string]struct {
		next     lease.Candidate
		inherits bool
	}{
		"a replacement":                    {candidate("a", host("10.0.0.2"), exitIP(bannedIP)), true},
		"another proxy":                    {candidate("b", host("10.0.0.2"), exitIP(bannedIP)), true},
		"the same proxy before its probe":  {candidate("a"), true},
		"an unprobed proxy on that host":   {candidate("b", host(bannedIP)), true},
		"the same endpoint, another exit":  {candidate("a", exitIP("203.0.113.8")), false},
		"another login at the same vendor": {candidate("b"), false},
		"a rotating proxy":                 {candidate("b", exitIP(bannedIP), rotating), false},
	} {
		t.Run(name, func(t *testing.T) {
			w := afterBan(t)
			w.Remove("uid-a")
			w.advance(time.Minute)
			w.list()
			w.restart(0)
			w.Put(tt.next)
			var want []lease.Cooldown
			if tt.inherits {
				want = append(want, firstBan)
			}
			w.wantCooldowns(tt.next.UID[len("uid-"):], want...)
		})
	}
}

func TestBanStaysWithTheOldExitOfAnEndpoint(t *testing.T) {
	w := afterBan(t)
	w.Put(candidate("a", unhealthy))
	w.wantCooldowns("a", firstBan)
	w.Put(candidate("a", exitIP("203.0.113.8")))
	w.wantCooldowns("a")
	w.Put(candidate("a", exitIP(bannedIP)))
	w.wantCooldowns("a", firstBan)
}

func TestBanFromBeforeTheExitWasKnownFollowsIt(t *testing.T) {
	for _, released := range []bool{false, true} {
		w := newFixture(t, candidate("a"))
		w.reportBan(w.acquire(only("a")))
		if released { // Release 0.4.0 stored only the proxy's cooldown.
			w.must(w.journal.Commit(t.Context(), []lease.Change{{Kind: 'u', Key: "exit address crawl/a http://10.0.0.1:3128 shop"}}))
			w.crash(0)
		}
		w.sync(candidate("a", exitIP(bannedIP)))
		w.sync(candidate("b", exitIP(bannedIP)))
		w.wantCooldowns("b", firstBan)
		w.assertEqual("bans", 1, len(w.addressBans()))
	}
}

func TestProxiesBehindOneNATShareABan(t *testing.T) {
	uid := "uid-b"
	for name, lift := range map[string]func(*fixture){
		"an operator clears one proxy": func(w *fixture) { w.must(w.Clear(t.Context(), uid, nil)) },
		"a trial succeeds": func(w *fixture) {
			w.advance(lease.DefaultBan)
			w.report(w.acquire(only("b")), lease.Report{Result: lease.ResultOK})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := afterBan(t, candidate("b", exitIP(bannedIP)))
			w.wantCooldowns("b", firstBan)
			lift(w)
			w.restart(0)
			w.Put(candidate("c", exitIP(bannedIP)))
			for _, name := range []string{"a", "b", "c"} {
				w.wantCooldowns(name)
			}
		})
	}
}

func TestCooldownForAllTargetsStaysWithItsProxy(t *testing.T) {
	w := newFixture(t, candidate("a", exitIP(bannedIP)))
	c, err := w.StartCooldown(t.Context(), "uid-a", lease.AllTargets, time.Hour, "ann")
	w.must(err)
	w.Remove("uid-a")
	w.sync(candidate("a", exitIP(bannedIP)), candidate("b", exitIP(bannedIP)))
	w.wantCooldowns("a", c)
	w.wantCooldowns("b")
}

func TestClearTargetLiftsTheBanOfAnUnusedAddress(t *testing.T) {
	w := afterBan(t)
	w.Remove("uid-a")
	cleared, err := w.ClearTarget(t.Context(), "shop")
	w.must(err)
	w.assertEqual("cleared", 1, cleared)
	w.Put(candidate("b", exitIP(bannedIP)))
	w.wantCooldowns("b")
	want := lease.AddressBan{ExitIP: bannedIP, Target: "shop", Proxy: "crawl/a", Endpoint: "http://10.0.0.1:3128", BannedAt: start, Until: start}
	w.assertEqual("history", []lease.AddressBan{want}, w.addressBans())
}

func TestBanIsRememberedForSevenDays(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for age, wantTrial := range map[time.Duration]bool{week - time.Second: true, week: false} {
		w := afterBan(t)
		w.Remove("uid-a")
		w.advance(age)
		w.Put(candidate("b", exitIP(bannedIP)))
		w.assertEqual(fmt.Sprint("trial after ", age), wantTrial, w.acquire(only("b")).Trial)
		w.assertEqual(fmt.Sprint("listed after ", age), wantTrial, len(w.addressBans()) == 1)
	}
}

func TestImportedBansApplyUnlessTheyWereLifted(t *testing.T) {
	bans := afterBan(t).addressBans()
	w := newFixture(t, candidate("b", exitIP(bannedIP)))
	w.advance(time.Minute)
	w.must(w.ImportAddressBans(t.Context(), bans))
	w.wantCooldowns("b", firstBan)
	w.assertEqual("bans", bans, w.addressBans())

	w.must(w.Clear(t.Context(), "uid-b", nil))
	w.restart(0)
	w.must(w.ImportAddressBans(t.Context(), bans))
	w.wantCooldowns("b")
}

func TestOldestBansAreEvicted(t *testing.T) {
	const limit = 100_000
	bans := make([]lease.AddressBan, limit+1)
	for i := range bans {
		bans[i] = lease.AddressBan{ExitIP: fmt.Sprint(i), BannedAt: start.Add(time.Duration(i-limit) * time.Second), Until: start}
	}
	w := newFixture(t)
	w.must(w.ImportAddressBans(t.Context(), bans))
	if got := w.addressBans(); len(got) != limit || got[0].ExitIP != "1" || len(w.journal.takeOver()) > limit+1 {
		t.Errorf("%d bans from %s on, want %d from 1 on, also in the journal", len(got), got[0].ExitIP, limit)
	}
}

func TestRandomLivesWithSharedExits(t *testing.T) {
	for n := range uint64(*seeds) {
		sim := newSimulation(t, *seed+n)
		sim.exits = []string{"", bannedIP, bannedIP, "203.0.113.8"}
		t.Logf("seed %d", *seed+n)
		sim.run(400)
	}
}

// assigned gives a Managed proxy bannedIP.
func assigned(c *lease.Candidate) { c.Managed, c.ExitIP, c.ProviderExitIP = true, bannedIP, bannedIP }

func TestOnlyAssignedAddressesShareBansAcrossNamespaces(t *testing.T) {
	other := func(c *lease.Candidate) { c.Key = "other/b" }
	managed := func(c *lease.Candidate) { c.Managed = true }
	for name, tt := range map[string]struct {
		b      lease.Candidate
		shares bool
	}{
		"the provider's exit":       {candidate("b", other, assigned), true},
		"the provider's host":       {candidate("b", other, managed, host(bannedIP), exitIP(bannedIP)), true},
		"a Managed proxy's probe":   {candidate("b", other, managed, exitIP(bannedIP)), false},
		"an External proxy's probe": {candidate("b", other, host(bannedIP), exitIP(bannedIP)), false},
		"an External proxy's host":  {candidate("b", other, host(bannedIP)), false},
	} {
		for reporter, bystander := range map[string]string{"a": "b", "b": "a"} {
			t.Run(name+"/ban on "+reporter, func(t *testing.T) {
				w := newFixture(t, candidate("a", assigned), tt.b)
				w.reportBan(w.acquire(only(reporter)))
				restored := newFixture(t)
				restored.must(restored.ImportAddressBans(t.Context(), w.addressBans()))
				restored.sync(w.fleet...)
				var want []lease.Cooldown
				if tt.shares {
					want = append(want, firstBan)
				}
				for _, w := range []*fixture{w, restored} {
					w.wantCooldowns(reporter, firstBan)
					w.wantCooldowns(bystander, want...)
				}
			})
		}
	}
}

func TestInheritedBanIsNoticedDuringItsCooldown(t *testing.T) {
	limited := func(c *lease.Candidate) { c.Bans = lease.BanLimit{Count: 5, Window: time.Minute} }
	w := newFixture(t, candidate("a", assigned, limited), candidate("b", limited))
	w.reportBan(w.acquire(only("a")))
	next := candidate("b", assigned, limited)
	w.Put(next)
	w.assertEqual("notices", []lease.Notice{{Proxy: next, Banned: true}}, w.Notices())
	w.assertEqual("inherited by a and b", []bool{false, true}, []bool{w.facts("a").InheritedBan, w.facts("b").InheritedBan})
	w.advance(lease.DefaultBan)
	w.assertEqual("inherited after the cooldown", false, w.facts("b").InheritedBan)
}

func TestAnOperatorsCooldownRetainsItsAuthorAtTheSameExit(t *testing.T) {
	w := newFixture(t, candidate("a", exitIP(bannedIP)))
	set, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Hour, "ann")
	w.must(err)

	w.restart(0)
	w.Put(candidate("b", exitIP(bannedIP)))
	w.assertEqual("cooldowns", []lease.Cooldown{set}, w.facts("b").Cooldowns)

	// A restore repeats the cooldown in whole seconds.
	_, err = w.StartCooldown(t.Context(), "uid-a", "shop", time.Hour-time.Second, "")
	w.must(err)

	others, err := w.Engine.Clear(t.Context(), "uid-a", nil)
	w.must(err)
	w.assertEqual("others", map[string][]string{"shop": {candidate("b").Key}}, others)
}
