//go:build soak

package simulation_test

import (
	"flag"
	"math/rand/v2"
	"testing"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the first seed; 0 picks a random one")
	seeds     = flag.Uint64("crawls", 1000, "the number of crawls")
)

func TestSoakGeneratedCrawls(t *testing.T) {
	first := *firstSeed
	if first == 0 {
		first = rand.Uint64N(1 << 40)
	}

	s := runSeeds(t, first, *seeds, func(*scenario) bool { return true })

	if s.lossless*100 < s.crawls*99 || s.median > 1.25 || s.p95 > 1.6 || s.overRefused > 0 || s.banning > 0 {
		t.Errorf("from seed %d: %s", first, s)
	}
}
