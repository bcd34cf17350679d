package simulation_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// atOnce allows for a report to the API.
const atOnce = 100 * time.Millisecond

func TestPlainModeIsTransparent(t *testing.T) {
	runSeeds(t, []uint64{1001, 1005, 1017, 1018, 1022, 1024}, checkPlainMode)
}

// plainResult counts the requests that the client has sent, and those that reached the site.
type plainResult struct {
	*scenario

	sent, arrived int
}

func (r plainResult) String() string {
	return fmt.Sprintf("%d of %d requests arrived | %s", r.arrived, r.sent, r.scenario)
}

// checkPlainMode crawls a seed in plain mode, and compares what the client and the site saw.
func checkPlainMode(t *testing.T, seed uint64) plainResult {
	r := plainResult{scenario: generateCompared(seed)}
	r.drawQuirk()
	r.options = "plain"

	synctest.Test(t, func(t *testing.T) {
		site := newSite(r.scenario)
		st, stop := startStack(t, site)
		c := crawler{site: site, dial: st.dialGateway, limit: 10 * time.Minute, observe: func(id int, got reply) { site.checkReply(t, id, got) }}
		c.crawl()
		stop()

		r.sent = int(c.requests.Load())
		r.arrived = len(site.answered)

		if r.arrived == 0 || site.requests != r.arrived {
			t.Errorf("the site got %d requests for %d of the client's, want one for each", site.requests, r.arrived)
		}
	})

	return r
}

func (s *site) checkReply(t *testing.T, id int, got reply) {
	s.mu.Lock()
	defer s.mu.Unlock()

	answers := s.answered[id]
	code := got.header.Get("Fairlead-Error")
	hasBanRule := s.status == banPage || s.forbiddenStatus == banPage
	isFlaky := slices.ContainsFunc(s.exits, func(e exit) bool { return e.flaky })

	switch {
	case got.status == 0 && len(answers) == 1 && time.Since(answers[0].at) < atOnce: // the client's timeout came first
	case len(answers) > 0:
		if late := time.Since(answers[0].at); got.status != answers[0].status || code != "" || late > atOnce {
			t.Errorf("request %d got %d %s after %s, want the site's %d at once", id, got.status, code, late, answers[0].status)
		}
	case hasBanRule && (code == "no_match" || got.status == 0): // every proxy is in a cooldown
	case isFlaky && code == "upstream_failed":
	default:
		t.Errorf("request %d did not reach the site: %d %s %s", id, got.status, code, got.body)
	}
}
