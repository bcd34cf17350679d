// Package simulation_test crawls generated sites through real gateways and the real API, in virtual time. Only the
// network, the proxies, the site and the client are simulated.
package simulation_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	// A crawl has as many pages as fit its drawn duration, within these bounds.
	minPages = 60
	maxPages = 3000
	// longestFairWait bounds a request's wait in the best crawl. A client that queues more than that behind a limit
	// cannot be served in time, so it is drawn again with half as many requests at a time.
	longestFairWait = 90 * time.Second
	// refusalsUntilBan is how often a strict site's limiter refuses an address before it bans that address.
	refusalsUntilBan = 30
	// banPage stands for the status 200 with a body that matches the site's ban rule.
	banPage = http.StatusOK
)

// scenario describes one crawl.
type scenario struct {
	behavior
	quirks
	posts

	seed uint64

	limit limit
	// status is the limiter's answer. retryAfter and rateHeaders add the headers that announce its wait.
	status                  int
	retryAfter, rateHeaders bool
	strict                  bool

	// latency is the site's median time for a page.
	latency time.Duration
	// forbidden holds the pages that always get forbiddenStatus.
	forbidden       map[int]bool
	forbiddenStatus int
	// noise is the share of requests that are refused at random.
	noise  float64
	outage period

	pages, clients, tokens int
	// pauses holds the time for which the whole crawl stops before a page.
	pauses map[int]time.Duration
	// setting is a limit in the targets file. Its kind is empty if there is none.
	setting limit

	exits    []exit
	gateways int
	// options is the client's user name at the gateway.
	options string
}

type period struct{ from, until time.Duration }

func (p period) contains(t time.Duration) bool { return p.from <= t && t < p.until }

// exit is a proxy, with the time that a message needs from the gateway to the site.
type exit struct {
	delay               time.Duration
	slow, flaky, banned bool
}

// dice draws the dimensions of a scenario.
type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// between draws evenly on a logarithmic scale.
func (d dice) between(least, most float64) float64 {
	return least * math.Pow(most/least, d.Float64())
}

func (d dice) duration(least, most time.Duration) time.Duration {
	return time.Duration(d.between(float64(least), float64(most)))
}

func oneOf[T any](d dice, values ...T) T { return values[d.IntN(len(values))] }

// generateUpTo draws every dimension independently. Only the number of pages and of clients depend on the others.
func generateUpTo(seed uint64, pages int) *scenario {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	s := &scenario{
		seed:            seed,
		status:          oneOf(d, http.StatusTooManyRequests, http.StatusForbidden, http.StatusServiceUnavailable, banPage),
		retryAfter:      d.oneIn(2),
		rateHeaders:     d.oneIn(4),
		strict:          d.oneIn(2),
		latency:         d.duration(50*time.Millisecond, time.Second),
		forbiddenStatus: oneOf(d, http.StatusForbidden, http.StatusForbidden, http.StatusServiceUnavailable, banPage),
		clients:         int(d.between(1, 101)),
		tokens:          oneOf(d, 1, 3),
		gateways:        oneOf(d, 1, 2),
		pages:           pages,
		behavior:        behavior{timeout: clientTimeout},
	}

	s.drawLimits(d)
	s.drawFleet(d)

	best := s.fitPages(d.duration(2*time.Minute, 10*time.Minute))
	s.drawEvents(d, best)

	for s.clients > 1 && s.best().longestWait > longestFairWait {
		s.clients /= 2
	}

	return s
}

func (s *scenario) drawLimits(d dice) {
	s.limit = limit{
		kind:       oneOf(d, none, tokenBucket, fixedWindow, slidingWindow, concurrency, quota),
		perAddress: d.oneIn(2),
		perSecond:  d.between(0.1, 50),
		window:     oneOf[time.Duration](d, 1, 10, 15, 30, 60) * time.Second,
		phase:      d.duration(time.Second, time.Hour),
		factor:     1,
	}
	s.limit.burst = oneOf(d, 1, 2, 5, 20, math.Ceil(10*s.limit.perSecond))

	switch s.limit.kind {
	case concurrency:
		s.limit.burst = max(1, math.Round(s.limit.perSecond*s.latency.Seconds()))
	case quota:
		s.limit.kind = oneOf(d, quota, penalty)
		s.limit.window = oneOf[time.Duration](d, 10, 30, 60) * time.Second
	}

	// The user's setting is a little below the site's limit, or much too high.
	if d.oneIn(4) {
		factor := oneOf(d, 0.9, 0.9, 2)
		s.setting = limit{kind: tokenBucket, perAddress: s.limit.perAddress, perSecond: factor * s.limit.perSecond, burst: 1, factor: 1}

		if s.limit.kind == concurrency && !s.limit.perAddress {
			s.setting.kind = concurrency
			s.setting.burst = math.Ceil(factor * s.limit.burst)
		}
	}
}

func (s *scenario) drawFleet(d dice) {
	slow := d.oneIn(3)
	flaky := d.oneIn(3)
	banned := d.oneIn(3)

	for i := range int(d.between(1, 101)) {
		e := exit{delay: d.duration(5*time.Millisecond, 25*time.Millisecond)}

		// The first proxy always works.
		if i > 0 {
			e.slow = slow && d.oneIn(5)
			e.flaky = flaky && d.oneIn(5)
			e.banned = banned && d.oneIn(5)
		}

		if e.slow {
			e.delay = d.duration(150*time.Millisecond, 400*time.Millisecond)
		}

		s.exits = append(s.exits, e)
	}

	d.Shuffle(len(s.exits), func(i, j int) { s.exits[i], s.exits[j] = s.exits[j], s.exits[i] })
}

// fitPages sets the number of pages, and returns their best time.
func (s *scenario) fitPages(duration time.Duration) time.Duration {
	finished := s.best().finished
	slices.Sort(finished)

	fitting, _ := slices.BinarySearch(finished, duration)
	s.pages = max(fitting, minPages)

	return finished[s.pages-1]
}

// drawEvents places what happens during a crawl of the given duration.
func (s *scenario) drawEvents(d dice, duration time.Duration) {
	during := func() time.Duration { return time.Duration((0.1 + 0.7*d.Float64()) * float64(duration)) }

	s.forbidden = map[int]bool{}

	if d.oneIn(4) {
		for range 1 + d.IntN(s.pages/50) {
			s.forbidden[d.IntN(s.pages)] = true
		}
	}

	if d.oneIn(6) {
		first := d.IntN(s.pages)
		for page := range min(30, s.pages/10) {
			s.forbidden[first+page] = true
		}
	}

	if d.oneIn(4) {
		s.noise = d.between(0.003, 0.03)
	}

	if d.oneIn(4) {
		s.outage.from = during()
		s.outage.until = s.outage.from + d.duration(5*time.Second, time.Minute)
	}

	if d.oneIn(4) {
		s.limit.changeAt = during()
		s.limit.factor = oneOf(d, 0.5, 2)
	}

	s.pauses = map[int]time.Duration{}

	if d.oneIn(4) {
		for range 1 + d.IntN(2) {
			s.pauses[1+d.IntN(s.pages-1)] = d.duration(2*time.Second, time.Hour)
		}
	}
}

// chance returns a number in [0, 1) that depends only on the seed and on its arguments. The order in which goroutines
// run thus decides nothing.
func (s *scenario) chance(purpose, page, attempt int) float64 {
	return rand.New(rand.NewPCG(s.seed<<8|uint64(purpose), uint64(page)<<20|uint64(attempt))).Float64()
}

// The purposes of scenario.chance.
const (
	forLatency = iota + 1
	forJitter
	forNoise
	forDrop
)

func (s *scenario) latencyOf(page int) time.Duration {
	if s.isExport(page) {
		return exportTakes
	}

	return time.Duration((0.5 + s.chance(forLatency, page, 0)) * float64(s.latency))
}

func (s *scenario) tokensInUse() int { return min(s.tokens, s.clients) }

func (s *scenario) targetsFile() string {
	fields := []string{"target: " + host}

	if s.status == banPage || s.forbiddenStatus == banPage {
		fields = append(fields, "bans: [{body: "+banText+"}]")
	}

	switch perMinute := 60 * s.setting.perSecond; {
	case s.setting.kind == none:
		fields = append(fields, "slowDown: true")
	case s.setting.kind == concurrency:
		fields = append(fields, fmt.Sprint("maxConcurrent: ", s.setting.burst))
	case s.setting.perAddress:
		fields = append(fields, fmt.Sprint("perProxyPerMinute: ", math.Ceil(perMinute)))
	default:
		fields = append(fields, fmt.Sprint("perMinute: ", perMinute))
	}

	return "targets: [{" + strings.Join(fields, ", ") + "}]"
}

func (s *scenario) String() string {
	var slow, flaky, banned int

	for _, e := range s.exits {
		slow += count(e.slow)
		flaky += count(e.flaky)
		banned += count(e.banned)
	}

	parts := []string{fmt.Sprintf("seed %d: %s; %d pages of %.2fs, %d clients, %d proxies, %d gateways",
		s.seed, s.limit, s.pages, s.latency.Seconds(), s.clients, len(s.exits), s.gateways)}
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}

	add(true, fmt.Sprint("status ", s.status))
	add(s.quirk != "", string(s.quirk))
	add(s.post != "", string(s.post))
	add(s.retryAfter, "Retry-After")
	add(s.rateHeaders, "RateLimit")
	add(s.strict, "strict")
	add(len(s.forbidden) > 0, fmt.Sprintf("%d forbidden (%d)", len(s.forbidden), s.forbiddenStatus))
	add(s.noise > 0, fmt.Sprintf("noise %.1f%%", 100*s.noise))
	add(s.outage.until > 0, fmt.Sprintf("outage %.0f-%.0fs", s.outage.from.Seconds(), s.outage.until.Seconds()))
	add(len(s.pauses) > 0, "pauses")
	add(s.tokens > 1, "tokens")
	add(s.setting.kind != none, fmt.Sprintf("set x%.1f", s.setting.perSecond/s.limit.perSecond))
	add(slow+flaky+banned > 0, fmt.Sprintf("%d slow %d flaky %d banned", slow, flaky, banned))

	return strings.Join(parts, ", ")
}

func count(condition bool) int {
	if condition {
		return 1
	}

	return 0
}
