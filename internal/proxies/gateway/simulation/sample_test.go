package simulation_test

import "testing"

// TestGeneratedCrawls crawls the first seeds. TestSoakGeneratedCrawls judges the rare failures.
func TestGeneratedCrawls(t *testing.T) {
	const crawls = 10

	if s := runSeeds(t, 1, crawls); s.lossless < crawls || s.median > 1.25 || s.overRefused > 0 || s.banning > 0 {
		t.Error(s)
	}
}
