package hetzner

import (
	"testing"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	fake "example.com/fairlead/internal/fakes/hetzner"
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
		leftovers, err := w.Leftovers(w.t.Context())
		if len(leftovers) != 1 || leftovers[0].Name == inst.Name {
			w.t.Fatalf("Leftovers = %v, %v, want one under a name that no Proxy claims", leftovers, err)
		}
		w.must(w.Reclaim(w.t.Context(), leftovers[0].ID))
		w.has("servers firewalls")
	})
}
