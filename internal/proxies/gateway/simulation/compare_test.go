package simulation_test

import (
	"cmp"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// comparison is one scenario, crawled through the gateway and through a plain round-robin proxy.
type comparison struct{ gateway, plain result }

func compareWithoutQuirk(t *testing.T, seed uint64) comparison {
	return compareScenario(t, generateCompared(seed))
}

func compareScenario(t *testing.T, s *scenario) comparison {
	limit := s.comparisonLimit()
	c := comparison{gateway: runFor(t, s, limit), plain: runPlain(t, s, limit)}

	if least := s.unavoidable().total(); min(c.gateway.lost, c.plain.lost) < least {
		t.Errorf("want at least the %d lost pages that count as unavoidable: %s", least, c)
	}

	return c
}

// comparisonLimit returns when a crawl is abandoned. A client that sleeps needs much longer than the best time.
func (s *scenario) comparisonLimit() time.Duration { return abandonAt*s.best().duration + time.Hour }

func runPlain(t *testing.T, s *scenario, limit time.Duration) (r result) {
	synctest.Test(t, func(*testing.T) {
		var (
			serving sync.WaitGroup
			turns   atomic.Int64
		)

		site := newSite(s)
		forward := func(q request) string {
			return cmp.Or(site.fetch(int(turns.Add(1))%len(s.exits), q), "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")
		}

		c := crawler{site: site, limit: limit, dial: func(int) net.Conn {
			near, far := net.Pipe()
			serving.Go(func() { serveProxy(far, forward) })

			return near
		}}
		took := c.crawl()

		serving.Wait()

		r = resultOf(&c, took)
	})

	return r
}

// losesMore leaves out the requests that were waiting at the client's first timeout.
func (c comparison) losesMore() bool { return c.gateway.lost-c.gateway.lostEarly > c.plain.lost }

func (c comparison) isSlow() bool {
	return c.plain.lost == 0 && c.gateway.took > c.plain.took*5/4+5*time.Second
}

func (c comparison) String() string {
	g := c.gateway

	return fmt.Sprintf("worse=%t slow=%t: lost %d (%d early) against %d, %.0fs against %.0fs, repeated %d, false bans %d | %v %s",
		c.losesMore(), c.isSlow(), g.lost, g.lostEarly, c.plain.lost, g.took.Seconds(), c.plain.took.Seconds(), g.repeated, g.falseBans, g.behavior, g.scenario)
}

// tally counts the crawls in which the gateway is worse than the plain proxy, in each way.
type tally struct {
	crawls, repeating, banning int
	// losingAny includes the requests that were waiting at the first timeout.
	losing, losingAny int
	// timed counts the crawls in which the plain proxy loses nothing.
	timed, slow int
	// slowWithQuirk is the part of slow whose site has a quirk.
	slowWithQuirk int
	// These count the lost pages of all crawls.
	lost, lostPlain int
	unavoidable     unavoidable
}

func tallyOf(all []comparison) (s tally) {
	for _, c := range all {
		s.crawls++
		s.repeating += count(c.gateway.repeated > 0)
		s.banning += count(c.gateway.falseBans > 0)
		s.losing += count(c.losesMore())
		s.losingAny += count(c.gateway.lost > c.plain.lost)
		s.timed += count(c.plain.lost == 0)
		s.slow += count(c.isSlow())
		s.slowWithQuirk += count(c.isSlow() && c.gateway.quirk != "")
		s.lost += c.gateway.lost
		s.lostPlain += c.plain.lost

		least := c.gateway.unavoidable()
		s.unavoidable.expired += least.expired
		s.unavoidable.overLimit += least.overLimit
	}

	return s
}

func (s tally) String() string {
	return fmt.Sprintf("of %d crawls, %d repeated an effect, %d banned a working address, and %d got fewer pages than the plain proxy "+
		"(%d with the first timeout); %d of %d were slow, %d of them with a quirk; %d pages lost against %d, "+
		"of which no policy could save at least %d (%d after a credential expired, %d over a limit)",
		s.crawls, s.repeating, s.banning, s.losing, s.losingAny, s.slow, s.timed, s.slowWithQuirk, s.lost, s.lostPlain,
		s.unavoidable.total(), s.unavoidable.expired, s.unavoidable.overLimit)
}
