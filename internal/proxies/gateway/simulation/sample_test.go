package simulation_test

import (
	"testing"
	"time"
)

// The order of goroutines differs from run to run, so the gate crawls only scenarios whose result does not hang on it.
// TestSoakGeneratedCrawls judges them all.
func TestGeneratedCrawls(t *testing.T) {
	const crawls = 16

	s := runSeeds(t, 1, crawls, func(s *scenario) bool {
		return s.pages <= 1000 && (!s.strict || len(s.exits) >= 10) && s.best().longestWait <= 20*time.Second
	})

	if s.lossless < crawls || s.median > 1.25 || s.banning > 0 {
		t.Error(s)
	}
}
