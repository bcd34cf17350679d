//go:build soak

package simulation_test

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
)

// These crawls have a recorded score. docs/benchmarks.md has that of a larger set.
const (
	recordedSeed   = 1000
	recordedCrawls = 50
)

// These bounds are the recorded score, with a margin for the order of goroutines. Tighten them when the score improves.
const (
	maxLossy       = 7   // recorded: 4
	maxP95         = 3.0 // recorded: 2.35
	maxOverRefused = 2   // recorded: 1
	maxBanning     = 4   // recorded: 2
	maxLosing      = 2   // recorded: 1
	maxSlow        = 3   // recorded: 2

	// These apply to the same seeds when half of the sites have a quirk.
	maxLosingWithQuirks = 4 // recorded: 2
	maxSlowWithQuirks   = 6 // recorded: 4
)

// seedThatMayBan is the one recorded crawl that bans a working address, in about a fifth of its runs. Half of its pages
// are forbidden, so the few probes of an address that a limit has paused can all meet a 403. Which pages they get depends
// on the order of goroutines. Delete this exception when a ban requires that the same page is served elsewhere.
const seedThatMayBan = 1015

var (
	firstSeed = flag.Uint64("seed", recordedSeed, "the first seed")
	crawls    = flag.Uint64("crawls", recordedCrawls, "the number of crawls")
	withPlain = flag.Bool("plain", true, "also crawl through the plain proxy in TestSoakComparison")
)

// These four crawls cost more CPU time than the rest of the sample together.
func TestSoakSampleWithCostlyCrawls(t *testing.T) {
	ratios := map[uint64]float64{5: 1.82, 7: 1.07, 27: 1.15, 119: 1.57}
	maps.Copy(ratios, recordedRatios)
	checkSample(t, ratios)
}

// TestSoakGeneratedCrawls fails if the recorded score gets worse. With other seeds, it only logs their score.
func TestSoakGeneratedCrawls(t *testing.T) {
	s := scoreOf(runSeeds(t, chosenSeeds(), withFigures(t, run)))
	t.Log(s)

	if *firstSeed != recordedSeed || s.crawls != recordedCrawls {
		t.Log("these seeds have no recorded score to compare with")

		return
	}

	wantAtMost(t, "crawls that lost a page", s.crawls-s.lossless, maxLossy)
	wantAtMost(t, "median time over the best", s.median, maxMedian)
	wantAtMost(t, "95th percentile of the time over the best", s.p95, maxP95)
	wantAtMost(t, "long crawls with 5 % or more refused", s.overRefused, maxOverRefused)
	wantAtMost(t, "crawls with a banned address", s.banning, maxBanning)
}

// TestSoakComparison compares the gateway with a plain proxy. No seed may repeat an effect.
//
// The site may have one of six limiters, forbidden pages, random refusals and an outage, and may ban an address after
// 30 refusals. It may also limit one credential or path, count refused requests, expire logins, hold a cursor or forbid
// its images. Half of the sites have one of six *quirks*, such as pages that always answer 429. The client has a
// timeout of 5 to 180 s, and may have a key or a login. After a failure, it gives up, retries, sleeps or renews its
// credential. Some clients sign in with a POST, at a site that may bind the login to its address, and some post anonymously.
func TestSoakComparison(t *testing.T) {
	if !*withPlain {
		for _, r := range runSeeds(t, chosenSeeds(), withFigures(t, runWithoutPlain)) {
			wantAtMost(t, fmt.Sprint("repeated effects of seed ", r.seed), r.repeated, 0)
		}

		return
	}

	s := tallyOf(runSeeds(t, chosenSeeds(), withFigures(t, compare)))
	t.Log(s)

	wantAtMost(t, "crawls that repeated an effect", s.repeating, 0)
}

// TestSoakWithoutPosts and TestSoakWithoutQuirks leave out the later draws. Their recorded scores must get no worse.
func TestSoakWithoutPosts(t *testing.T) {
	checkComparison(t, compareWithoutPosts, maxLosingWithQuirks, maxSlowWithQuirks, seedThatMayBan)
}

func TestSoakWithoutQuirks(t *testing.T) { checkComparison(t, compareWithoutQuirk, maxLosing, maxSlow) }

// TestSoakPlainMode requires that the site gets each request at most once, and that the client gets the site's status at
// once. Only a ban's cooldown or a proxy's failure may keep a request from the site.
func TestSoakPlainMode(t *testing.T) { runSeeds(t, chosenSeeds(), checkPlainMode) }

func compare(t *testing.T, seed uint64) comparison { return compareScenario(t, generateAll(seed)) }

func compareWithoutPosts(t *testing.T, seed uint64) comparison {
	s := generateCompared(seed)
	s.drawQuirk()

	return compareScenario(t, s)
}

func runWithoutPlain(t *testing.T, seed uint64) result {
	s := generateAll(seed)

	return runFor(t, s, s.comparisonLimit())
}

func generateAll(seed uint64) *scenario {
	s := generateCompared(seed)
	s.drawQuirk()
	s.drawPosts()

	return s
}

func checkComparison(t *testing.T, crawl func(*testing.T, uint64) comparison, losing, slow int, mayBan ...uint64) {
	all := runSeeds(t, chosenSeeds(), crawl)
	s := tallyOf(all)
	t.Log(s)

	wantAtMost(t, "crawls that repeated an effect", s.repeating, 0)

	if *firstSeed == recordedSeed && s.crawls == recordedCrawls {
		others := slices.DeleteFunc(all, func(c comparison) bool { return slices.Contains(mayBan, c.gateway.seed) })

		wantAtMost(t, "other crawls that banned a working address", tallyOf(others).banning, 0)
		wantAtMost(t, "crawls with fewer pages than the plain proxy", s.losing, losing)
		wantAtMost(t, "slow crawls", s.slow, slow)
	}
}

func chosenSeeds() (seeds []uint64) {
	for n := range *crawls {
		seeds = append(seeds, *firstSeed+n)
	}

	return seeds
}

func wantAtMost[T int | float64](t *testing.T, name string, got, limit T) {
	t.Helper()

	if got > limit {
		t.Errorf("%s = %v, want at most %v", name, got, limit)
	}
}
