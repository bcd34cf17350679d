package simulation_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"
)

// maxSlowdown bounds a crawl's time over its recorded time. The order of goroutines differs from run to run.
const maxSlowdown = 1.4

// recordedRatios holds each seed of the gate's sample, with its usual time over the best. The sample has only crawls that
// the gateway finishes reliably; TestSoakGeneratedCrawls includes the other kinds. Lower a ratio when it improves.
var recordedRatios = map[uint64]float64{
	13: 1.02, 23: 1.04, 25: 1.04, 30: 1.02, 47: 1.40, 53: 1.03,
	54: 1.06, 97: 1.13, 103: 1.17, 109: 1.04, 110: 1.26, 111: 1.63, 118: 1.22,

	// These crawls are long.
	3: 1.02, 18: 1.09, 24: 1.07,
}

func TestGeneratedCrawls(t *testing.T) { checkSample(t, recordedRatios) }

// checkSample crawls each seed, and compares its time with the recorded ratio.
func checkSample(t *testing.T, ratios map[uint64]float64) {
	results := runSeeds(t, slices.Sorted(maps.Keys(ratios)), run)

	for _, r := range results {
		if limit := maxSlowdown * ratios[r.seed]; r.ratio > limit {
			t.Errorf("want a ratio of at most %.2f: %s", limit, r)
		}
	}

	s := scoreOf(results)
	t.Log(s)

	if s.lossless < s.crawls || s.median > maxMedian || s.overRefused > 0 || s.banning > 0 {
		t.Errorf("want no lost page, no ban, a median of at most %v, and under 5 %% refused in each long crawl: %s", maxMedian, s)
	}

	if s.crawls == len(ratios) && s.long == 0 {
		t.Error("the sample has no long crawl, so the share of refused requests is not checked")
	}
}

// These crawls have a client with a short timeout or a reaction, and a site with state.
func TestGatewayIsNoWorseThanAPlainProxy(t *testing.T) {
	for _, c := range runSeeds(t, []uint64{1001, 1005, 1017, 1018, 1022, 1024, 1026}, compareWithoutQuirk) {
		if c.losesMore() || c.isSlow() || c.gateway.repeated > 0 || c.gateway.falseBans > 0 {
			t.Errorf("want as many pages in about the same time, no repeated effect and no false ban: %s", c)
		}
	}
}

// The first refusals of these crawls come before any response. Learning from them leaves about 5 % of the requests
// refused, and starting again with each address about 8 %.
func TestALimitOnConcurrencyIsLearnedFromTheFirstBurst(t *testing.T) {
	const crawls, maxRefused = 8, 0.065

	var refused float64

	for seed := range uint64(crawls) {
		r := runFor(t, &scenario{
			seed: seed, status: http.StatusServiceUnavailable, latency: 1500 * time.Millisecond,
			limit: limit{kind: concurrency, perAddress: true, burst: 2, perSecond: 1, factor: 1, window: time.Second},
			exits: slices.Repeat([]exit{{delay: time.Millisecond}}, 10), gateways: 1,
			pages: 400, clients: 32, tokens: 1, behavior: behavior{timeout: clientTimeout},
		}, time.Hour)
		refused += r.refused / crawls
	}

	t.Logf("%.1f %% of the requests were refused", 100*refused)

	if refused > maxRefused {
		t.Errorf("want at most %.1f %%", 100*maxRefused)
	}
}
