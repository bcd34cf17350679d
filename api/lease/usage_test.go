package lease_test

import (
	"testing"

	"example.com/fairlead/api/lease"
)

func TestUsageCountsDemandPerGroup(t *testing.T) {
	w := newFixture(t, candidate("a"), candidate("b", draining))
	w.acquire(exclusive)
	w.wait()
	w.wait(inRegion("us"), count(3, 1))
	w.assertEqual("usage", map[string]lease.Usage{
		"eu": {Active: 1, Capacity: 10, Used: 10, Waiting: 1},
		"us": {Waiting: 3},
	}, w.UsageBy("region"))
}
