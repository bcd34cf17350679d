package wait

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/classify"
	"example.com/fairlead/internal/proxies/shares"
)

// visit sends a request to a host through the only proxy, and reports whether its turn was due.
func visit(p *Pacer, host string, status int, wait time.Duration) bool {
	turn, due := p.TryTake(&Request{Host: host}, Candidate{Proxy: "proxy", Address: "192.0.2.1"})
	if due {
		turn.Observe(classify.Attempt{Outcome: classify.Outcome{Status: status, Wait: wait}, NoControl: true})
	}

	return due
}

func crawlBroadly(p *Pacer, hosts int) {
	for i := range hosts {
		visit(p, fmt.Sprintf("host-%d.example", i), http.StatusOK, 0)
	}
}

func TestAddressesDoNotRetainDroppedHosts(t *testing.T) {
	p := NewPacer(false)
	crawlBroadly(p, 8*maxHosts)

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
		crawlBroadly(p, 3*maxHosts)

		if visit(p, "limited.example", http.StatusOK, 0) {
			t.Error("the address got a turn, want it to wait for the site's Retry-After")
		}
	})
}
