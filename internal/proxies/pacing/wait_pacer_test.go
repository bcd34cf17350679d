package pacing

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

// visit sends a request to a host through the only proxy, and reports whether its turn was due.
func visit(p *Pacer, host string, status int, wait time.Duration) bool {
	turn, due := p.TryTake(&TurnRequest{Host: host}, Candidate{Proxy: "proxy", Address: "192.0.2.1"})
	if due {
		turn.Observe(Attempt{Outcome: Outcome{Status: status, Wait: wait}, NoControl: true})
	}

	return due
}

func crawlBroadly(p *Pacer, hosts, status int) {
	for i := range hosts {
		visit(p, fmt.Sprintf("host-%d.example", i), status, 0)
	}
}

func TestAddressesDoNotRetainDroppedHosts(t *testing.T) {
	p := NewPacer(false)
	crawlBroadly(p, 8*maxHosts, http.StatusForbidden)

	retained := map[shares.SiteID]bool{}

	p.addresses.DeleteFunc(func(key addressKey) bool {
		retained[shares.IDOf(key.site.host.name)] = true
		return false
	})

	if most := 2*maxHosts + sweepEvery; len(retained) > most {
		t.Errorf("addresses retain %d hosts, want at most %d", len(retained), most)
	}
}

func TestABroadCrawlDoesNotEndThePauseOfAnotherHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPacer(false)
		visit(p, "limited.example", http.StatusOK, 0)
		visit(p, "limited.example", http.StatusTooManyRequests, time.Minute)
		crawlBroadly(p, 3*maxHosts, http.StatusOK)

		if visit(p, "limited.example", http.StatusOK, 0) {
			t.Error("the address got a turn, want it to wait for the site's Retry-After")
		}
	})
}

func TestLanesStartAtTheFirstRefusalWithWhatCameBefore(t *testing.T) {
	const name = "shop.example"

	p := NewPacer(false)
	visit(p, name, http.StatusOK, 0)
	visit(p, name, http.StatusOK, 0)

	open, _ := p.TryTake(&TurnRequest{Host: name}, Candidate{Proxy: "proxy", Address: "192.0.2.1"})
	if p.hostOf(name).busy != nil {
		t.Fatal("a host that has refused nothing has lanes, want none")
	}

	visit(p, name, http.StatusTooManyRequests, 0)

	if a := open.address; !a.Known() || a.Served() != 2 || a.Pending() != 1 {
		t.Errorf("known, served, pending = %t, %d, %d; want true, 2, 1", a.Known(), a.Served(), a.Pending())
	}
}
