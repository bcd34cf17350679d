package hetzner

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	fake "example.com/fairlead/deploy/local/fakes/hetzner"
)

func TestSuccessorGetsAnotherAddressOnlyIfTheOldOneIsHeld(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		first := w.create(request("a", 1))
		w.must(w.Delete(w.t.Context(), first.ID))
		w.has("")
		if second := w.create(request("a", 2)); second.Host != first.Host {
			w.t.Fatalf("the fake did not reuse %s, so this test proves nothing", first.Host)
		}
		w.must(w.DeleteRetaining(w.t.Context(), first.ID))
		<-time.After(time.Minute)
		w.has("primary_ips firewalls")
		if third := w.create(request("a", 3)); third.Host == first.Host {
			w.t.Errorf("the successor got %s again", third.Host)
		}
		w.has("servers firewalls")
	})
}

func TestDeleteAfterAnInterruptedReplacementLeavesNothing(t *testing.T) {
	for _, route := range []string{"PUT /primary_ips/{id}", "DELETE /servers/{id}"} {
		for _, fault := range []fake.Fault{{LoseReply: true}, {Code: "server_error"}} {
			inWorld(t, fake.Options{}, func(w world) {
				inst := w.create(request("a", 1))
				w.cloud.Inject(route, 1, fault)
				if w.DeleteRetaining(w.t.Context(), inst.ID) == nil {
					w.t.Fatalf("%s did not fail", route)
				}
				w.must(w.restart(func(*settings) {}).Delete(w.t.Context(), inst.ID))
				w.has("")
			})
		}
	}
}

func TestHeldAddressGivesWayAtTheAccountsLimit(t *testing.T) {
	inWorld(t, fake.Options{AddressLimit: 1}, func(w world) {
		w.must(w.DeleteRetaining(w.t.Context(), w.create(request("a", 1)).ID))
		w.create(request("a", 2))
		w.has("servers firewalls")
	})
}

func TestAddressThatTheUserRetainsIsNotReleased(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		inst := w.create(request("a", 1))
		_, _, err := w.api.PrimaryIP.Update(w.t.Context(), &hcloud.PrimaryIP{ID: w.cloud.Servers()[0].PublicNet.IPv4.ID}, hcloud.PrimaryIPUpdateOpts{AutoDelete: new(false)})
		w.must(err)
		w.must(w.DeleteRetaining(w.t.Context(), inst.ID))
		w.must(w.Delete(w.t.Context(), inst.ID))
		w.has("primary_ips")
	})
}

func TestSweepReclaimsWhatAnAbandonedProxyLeft(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		inst := w.create(request("a", 1))
		w.must(w.DeleteRetaining(w.t.Context(), inst.ID))
		<-time.After(time.Minute)
		leftovers, err := w.Leftovers(w.t.Context())
		if len(leftovers) != 2 || leftovers[0].ID != inst.ID {
			w.t.Fatalf("Leftovers = %v, %v, want the address under the server's name, and the firewall", leftovers, err)
		}
		for _, l := range leftovers {
			w.must(w.Reclaim(w.t.Context(), l.ID))
		}
		w.has("")
	})
}

func TestSweepReclaimsAnAddressThatCreateFailedToRelease(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		inst := w.create(request("a", 1))
		w.must(w.DeleteRetaining(w.t.Context(), inst.ID))
		w.cloud.Inject("DELETE /primary_ips/{id}", 1, fake.Fault{Code: "server_error"})
		if _, err := w.tryCreate(request("a", 2)); err == nil {
			w.t.Fatal("Create hid the failure")
		}
		<-time.After(holdTime)
		leftovers, err := w.Leftovers(w.t.Context())
		if len(leftovers) != 1 || leftovers[0].Name == inst.Name {
			w.t.Fatalf("Leftovers = %v, %v, want one under a name that no Proxy claims", leftovers, err)
		}
		w.must(w.Reclaim(w.t.Context(), leftovers[0].ID))
		w.has("servers firewalls")
	})
}

// replaceBanned replaces the server of a Proxy that has a limit on bans.
func (w world) replaceBanned(uid string) provider.Instance {
	w.t.Helper()
	req := request(uid, 2)
	req.Spec.Replacement = &crawl.Replacement{Bans: &crawl.BanLimit{Count: 1}}
	w.must(w.DeleteRetaining(w.t.Context(), req.ID))
	<-time.After(10 * time.Second)
	return w.create(req)
}

func TestReplacementsDoNotGetEachOthersBannedAddresses(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		a, b := w.create(request("a", 1)), w.create(request("b", 1))
		seen := map[string]bool{a.Host: true, b.Host: true}
		for _, uid := range []string{"a", "b", "a"} {
			host := w.replaceBanned(uid).Host
			if seen[host] {
				w.t.Fatalf("%s got the banned address %s", uid, host)
			}
			seen[host] = true
		}
		w.must(w.Delete(w.t.Context(), a.ID))
		w.must(w.Delete(w.t.Context(), b.ID))
		w.has("")
	})
}

func TestBannedAddressIsReleasedWhenItsHoldExpires(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		inst := w.create(request("a", 1))
		sweep := func() {
			leftovers, err := w.Leftovers(w.t.Context())
			w.must(err)
			for _, l := range leftovers {
				if l.Name != inst.Name {
					w.must(w.Reclaim(w.t.Context(), l.ID))
				}
			}
		}
		w.replaceBanned("a")
		sweep()
		w.has("servers primary_ips firewalls")
		// Without a sweep, the next replacement releases the expired address.
		<-time.After(holdTime)
		w.replaceBanned("a")
		w.has("servers primary_ips firewalls")
		<-time.After(holdTime)
		sweep()
		w.has("servers firewalls")
	})
}

func TestOldestBannedAddressGivesWayToAnotherProxy(t *testing.T) {
	inWorld(t, fake.Options{AddressLimit: 3}, func(w world) {
		oldest := w.create(request("a", 1))
		w.replaceBanned("a")
		w.replaceBanned("a")
		if got := w.create(request("b", 1)); got.Host != oldest.Host {
			w.t.Errorf("address = %s, want %s", got.Host, oldest.Host)
		}
		w.has("servers servers primary_ips firewalls")
	})
}

func TestServerLimitReleasesNoAddressOfAnotherProxy(t *testing.T) {
	inWorld(t, fake.Options{ServerLimit: 1}, func(w world) {
		w.create(request("a", 1))
		w.replaceBanned("a")
		if _, err := w.tryCreate(request("b", 1)); !errors.Is(err, provider.ErrQuotaExceeded) {
			w.t.Fatalf("Create = %v, want ErrQuotaExceeded", err)
		}
		w.has("servers primary_ips firewalls")
	})
}

func TestTheSweepDoesNotWaitForTheListOfADeletion(t *testing.T) {
	inWorld(t, fake.Options{}, func(w world) {
		// The burst is used up, and other requests wait for 20 s.
		for range 318 {
			w.pacer.Charge()
		}

		var deletion sync.WaitGroup
		defer deletion.Wait()

		deletion.Go(func() { _, _ = w.held.Get(w.t.Context(), time.Now()) })
		synctest.Wait()

		start := time.Now()
		if _, err := w.Leftovers(w.t.Context()); err != nil || time.Since(start) > 0 {
			w.t.Errorf("Leftovers took %s and returned %v, want no wait and no error", time.Since(start), err)
		}
	})
}
