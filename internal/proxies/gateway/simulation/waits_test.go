package simulation_test

import (
	"slices"
	"testing"
	"time"
)

// waitScenario is a crawl of 200 pages through five proxies.
func waitScenario(q quirks, b behavior, clients int) *scenario {
	return &scenario{
		quirks: q, behavior: b, latency: 200 * time.Millisecond, limit: limit{perSecond: 1, factor: 1},
		exits: slices.Repeat([]exit{{delay: time.Millisecond}}, 5), gateways: 1, pages: 200, clients: clients, tokens: 1,
	}
}

func TestPoliteClientDoesNotRestartAWait(t *testing.T) {
	for name, tt := range map[string]struct {
		client  behavior
		clients int
	}{
		"a short timeout":     {behavior{timeout: 10 * time.Second, reaction: obeys, credential: apiKey}, 8},
		"a long timeout":      {behavior{timeout: 30 * time.Second, reaction: obeys, credential: apiKey}, 4},
		"anonymous":           {behavior{timeout: 30 * time.Second, reaction: obeys}, 8},
		"the client moves on": {behavior{timeout: 20 * time.Second, reaction: sleeps, credential: apiKey}, 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			r := runFor(t, waitScenario(quirks{quirk: restartedWait, wait: time.Minute}, tt.client, tt.clients), 4*time.Minute)
			if r.lost > r.lostEarly || r.took > 75*time.Second {
				t.Errorf("lost %d pages in %s, want only the %d of the first timeout, and one wait", r.lost, r.took, r.lostEarly)
			}
		})
	}
}

func TestBlockOf110SecondsCostsNoPage(t *testing.T) {
	s := waitScenario(quirks{quirk: bareBlock, wait: 110 * time.Second}, behavior{timeout: clientTimeout}, 8)

	if r := runFor(t, s, time.Hour); r.lost > 0 {
		t.Errorf("lost %d pages, want none", r.lost)
	}
}
