//go:build soak

package simulation_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"testing"
)

var figuresFile = flag.String("figures", "", "append a line of figures for each seed to this file, to pair the results of two builds")

// measured is the result of a seed. Its figures are name=value pairs, separated by spaces.
type measured interface {
	fmt.Stringer
	figures() string
}

// withFigures appends each crawl's figures to the file of -figures when the crawl ends, so an interrupted run is not lost.
func withFigures[R measured](t *testing.T, crawl func(*testing.T, uint64) R) func(*testing.T, uint64) R {
	if *figuresFile == "" {
		return crawl
	}

	file := must(os.OpenFile(*figuresFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))
	t.Cleanup(func() { check(file.Close()) })

	return func(t *testing.T, seed uint64) R {
		r := crawl(t, seed)
		must(fmt.Fprintln(file, r.figures()))

		return r
	}
}

func (r result) figures() string {
	least := r.unavoidable()

	return fmt.Sprintf("seed=%d post=%s pages=%d expired=%d overLimit=%d lost=%d early=%d bans=%d falseBans=%d seconds=%.1f repeated=%d requests=%d",
		r.seed, cmp.Or(r.post, "none"), r.pages, least.expired, least.overLimit,
		r.lost, r.lostEarly, r.banned, r.falseBans, r.took.Seconds(), r.repeated, r.requests)
}

func (c comparison) figures() string {
	p := c.plain

	return fmt.Sprintf("%s plainLost=%d plainBans=%d plainSeconds=%.1f plainRepeated=%d",
		c.gateway.figures(), p.lost, p.banned, p.took.Seconds(), p.repeated)
}
