package simulation_test

import (
	"slices"
	"testing"
	"time"
)

// Ten proxies carry eight requests at a time to a site without a limit.
func TestQuirkCostsNoPageAndLittleTime(t *testing.T) {
	for name, tt := range map[string]struct {
		quirks  quirks
		pages   int
		timeout time.Duration
		// wait is how much longer than 1.5 times the plain proxy's time the crawl may take.
		wait time.Duration
	}{
		"stubborn pages":           {quirks{quirk: stubbornPages}, 800, clientTimeout, 0},
		"an account in the path":   {quirks{quirk: spentAccount}, 400, 30 * time.Second, 0},
		"an account in a query":    {quirks{quirk: spentAccount, accountInQuery: true}, 400, 30 * time.Second, 0},
		"interleaved accounts":     {quirks{quirk: spentAccount, interleaved: true}, 400, 30 * time.Second, 0},
		"the same in a query":      {quirks{quirk: spentAccount, interleaved: true, accountInQuery: true}, 400, 30 * time.Second, 0},
		"a dead API":               {quirks{quirk: deadAPI}, 80, clientTimeout, 117 * time.Second},
		"a row of 40 refused URLs": {quirks{quirk: spentAccount, spentPages: 40}, 400, 30 * time.Second, 30 * time.Second},
		"one-time links":           {quirks{quirk: oneTimeLinks}, 200, 30 * time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := &scenario{
				latency: 250 * time.Millisecond, limit: limit{perSecond: 1, factor: 1}, forbidden: map[int]bool{},
				exits: slices.Repeat([]exit{{delay: time.Millisecond}}, 10), gateways: 1,
				pages: tt.pages, clients: 8, tokens: 1, behavior: behavior{timeout: tt.timeout},
			}
			s.setQuirk(tt.quirks)

			c := comparison{gateway: runFor(t, s, time.Hour), plain: runPlain(t, s, time.Hour)}
			t.Log(c)

			if longest := c.plain.took*3/2 + tt.wait; c.gateway.lost > 0 || c.gateway.took > longest {
				t.Errorf("lost %d pages in %s, want none in at most %s", c.gateway.lost, c.gateway.took, longest)
			}
		})
	}
}
