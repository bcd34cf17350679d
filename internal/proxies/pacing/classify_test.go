package pacing

import (
	"net/http"
	"testing"
	"time"
)

var (
	start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

	ok          = Outcome{Status: http.StatusOK}
	denied      = Outcome{Status: http.StatusForbidden}
	down        = Outcome{Status: http.StatusServiceUnavailable}
	tooMany     = Outcome{Status: http.StatusTooManyRequests}
	waitAMinute = Outcome{Status: http.StatusTooManyRequests, Wait: time.Minute}
)

// crawl is a site that has served its first two addresses, and never the third.
type crawl struct {
	Site

	addresses [3]Address
	now       time.Time
}

func newCrawl() *crawl {
	c := &crawl{now: start}
	c.send(0, Attempt{Outcome: ok})
	c.send(1, Attempt{Outcome: ok})

	return c
}

// send makes an attempt, which takes a second.
func (c *crawl) send(address int, attempt Attempt) Verdict {
	ticket := c.Take(&c.addresses[address], c.now)
	c.now = c.now.Add(time.Second)

	return ticket.Observe(attempt, c.now)
}

func TestWeightOfARefusal(t *testing.T) {
	var (
		stuck = history{lastOfPage: start}
		mixed = history{lastOfPage: start, lastTemporary: start}
		inRow = Attempt{Outcome: denied, NoControl: true, Evidence: Evidence{Block: true}}
	)

	for name, tt := range map[string]struct {
		history history
		attempt Attempt
		weight  float64
		limit   bool
	}{
		"a first 403":                   {history{}, Attempt{Outcome: denied}, 1, false},
		"a first 429":                   {history{}, Attempt{Outcome: tooMany}, 1, true},
		"an announced wait":             {history{}, Attempt{Outcome: waitAMinute}, certain, true},
		"a kind that has passed":        {history{lastTemporary: start}, Attempt{Outcome: denied}, 1, true},
		"a kind that concerned pages":   {stuck, Attempt{Outcome: denied}, 0, false},
		"the same, but the control too": {stuck, Attempt{Outcome: denied, Inquiry: Inquiry{Cleared: true}}, 1, true},
		"a kind that has meant both":    {mixed, Attempt{Outcome: denied, Inquiry: Inquiry{Refusals: 1}}, doubtful, false},
		"a suspect page":                {history{}, Attempt{Outcome: tooMany, Inquiry: Inquiry{Contradictions: 1}}, 0, false},
		"a row of pages":                {stuck, inRow, 1, false},
		"a row of a kind that passed":   {mixed, inRow, 1, true},
	} {
		if weight, limit := tt.history.weigh(&tt.attempt, start); weight != tt.weight || limit != tt.limit {
			t.Errorf("%s: weight, limit = %v, %t; want %v, %t", name, weight, limit, tt.weight, tt.limit)
		}
	}
}

func TestVerdictAfterTheAttemptsOfARequest(t *testing.T) {
	var (
		page           = Attempt{Outcome: denied}
		servedControl  = Attempt{Outcome: ok, Control: true}
		refusedControl = Attempt{Outcome: denied, Control: true}
		blind          = Attempt{Outcome: down, NoControl: true}
		overtaken      = Attempt{Outcome: down, NoControl: true, Evidence: Evidence{Overtaken: true}}
	)

	for name, tt := range map[string]struct {
		attempts []Attempt
		action   Action
		concern  Concern
	}{
		"one refusal":            {[]Attempt{page}, Retry, Unknown},
		"two":                    {[]Attempt{page, page}, Control, Unknown},
		"a refused control":      {[]Attempt{page, page, refusedControl}, Retry, Limit},
		"a served control":       {[]Attempt{page, page, servedControl}, Retry, Unknown},
		"two served controls":    {[]Attempt{page, page, servedControl, page, servedControl}, Deliver, Page},
		"a 429":                  {[]Attempt{{Outcome: tooMany}}, Retry, Limit},
		"a long wait":            {[]Attempt{{Outcome: waitAMinute}}, Control, Unknown},
		"an upload":              {[]Attempt{{Outcome: denied, NoRetry: true}}, Deliver, Unknown},
		"an outage":              {[]Attempt{blind, blind, blind, blind, blind}, Retry, Unknown},
		"like pages are served":  {[]Attempt{overtaken, overtaken}, Deliver, Page},
		"the hold is over":       {[]Attempt{{Outcome: denied, Evidence: Evidence{Final: true}}}, Deliver, Page},
		"served at the next try": {[]Attempt{page, {Outcome: ok}}, Deliver, Unknown},
	} {
		var v Verdict

		c := newCrawl()

		for i, attempt := range tt.attempts {
			attempt.Inquiry = v.Inquiry
			attempt.Elapsed = time.Duration(i+1) * time.Second
			v = c.send(i%2, attempt)
		}

		if v.Action != tt.action || v.Concern != tt.concern {
			t.Errorf("%s: verdict = %q, %q; want %q, %q", name, v.Action, v.Concern, tt.action, tt.concern)
		}
	}
}

func TestRefusalsOfOneAddressAreNotTakenForALimit(t *testing.T) {
	for name, tt := range map[string]struct {
		refusal Outcome
		// meanwhile is what happens between the address's second refusal and its third.
		meanwhile func(*crawl)
		want      Concern
	}{
		"a 403":             {denied, func(*crawl) {}, Unknown},
		"a ban page":        {Outcome{Status: http.StatusOK, Rule: true}, func(*crawl) {}, Unknown},
		"a 403 with a wait": {Outcome{Status: http.StatusForbidden, Wait: time.Second}, func(*crawl) {}, Limit},
		"a 429":             {tooMany, func(*crawl) {}, Limit},
		"a 503":             {down, func(*crawl) {}, Limit},

		"the address is served again": {denied, func(c *crawl) { c.send(0, Attempt{Outcome: ok}) }, Limit},
		"another is refused too":      {denied, func(c *crawl) { c.send(1, Attempt{Outcome: denied}) }, Limit},
	} {
		c := newCrawl()

		// Another address gets each page that the first is refused.
		for range 2 {
			v := c.send(0, Attempt{Outcome: tt.refusal})
			c.send(1, Attempt{Outcome: ok, Inquiry: v.Inquiry})
		}

		tt.meanwhile(c)

		if got := c.send(0, Attempt{Outcome: tt.refusal}).Concern; got != tt.want {
			t.Errorf("%s: concern = %q, want %q", name, got, tt.want)
		}
	}
}

func TestRefusedControlIsALimitUnlessAnotherAddressIsServed(t *testing.T) {
	c := newCrawl()
	v := c.send(0, Attempt{Outcome: denied})

	if got := c.send(0, Attempt{Outcome: denied, Control: true, Inquiry: v.Inquiry}).Concern; got != Limit {
		t.Errorf("concern = %q, want %q", got, Limit)
	}

	c.send(1, Attempt{Outcome: ok})

	if got := c.send(0, Attempt{Outcome: denied, Control: true, Inquiry: v.Inquiry}).Concern; got != Unknown {
		t.Errorf("after another address was served: concern = %q, want none", got)
	}
}

func TestAddressIsBannedOnlyIfItsRefusalsLast(t *testing.T) {
	for name, tt := range map[string]struct {
		address, refusals int
		outcome           Outcome
		// idle is a break before the last refusal.
		idle time.Duration
		want bool
	}{
		"never served, refused twice":  {2, 2, denied, 0, false},
		"never served, three times":    {2, 3, denied, 0, true},
		"served, refused for a minute": {1, 30, denied, 0, false},
		"for two minutes":              {1, 60, denied, 0, true},
		"the same with 429":            {1, 60, tooMany, 0, false},
		"before and after a break":     {1, 3, denied, time.Hour, false},
	} {
		c := newCrawl()

		for range tt.refusals - 1 {
			c.send(tt.address, Attempt{Outcome: tt.outcome})
			c.send(0, Attempt{Outcome: ok})
		}

		c.now = c.now.Add(tt.idle)

		if got := c.send(tt.address, Attempt{Outcome: tt.outcome}).Concern == Ban; got != tt.want {
			t.Errorf("%s: banned = %t, want %t", name, got, tt.want)
		}
	}
}

func TestAddressIsNotBannedWhileOthersFareNoBetter(t *testing.T) {
	for name, tt := range map[string]struct {
		address int
		// others are the responses to address 0 between two refusals.
		others []Outcome
	}{
		"the site serves no one any longer":  {1, nil},
		"a working address is refused alike": {2, []Outcome{denied, ok, ok}},
	} {
		c := newCrawl()
		c.send(tt.address, Attempt{Outcome: denied})
		c.send(tt.address, Attempt{Outcome: denied})
		c.send(0, Attempt{Outcome: ok})

		for i := range 120 {
			for _, o := range tt.others {
				c.send(0, Attempt{Outcome: o})
			}

			if c.send(tt.address, Attempt{Outcome: denied}).Concern == Ban {
				t.Errorf("%s: banned after %d further refusals, want no ban", name, i+1)
				break
			}
		}
	}
}

func TestClosedDirectoryDoesNotProlongAPause(t *testing.T) {
	for name, tt := range map[string]struct {
		cause  Attempt
		images int
		paused bool
	}{
		"another kind of limit":    {Attempt{Outcome: tooMany}, 1, false},
		"unexplained refusals":     {Attempt{Outcome: down}, 4, false},
		"a limit of the same kind": {Attempt{Outcome: denied, Control: true}, 30, true},
		"the same after a minute":  {Attempt{Outcome: denied, Control: true}, 70, false},
	} {
		c := newCrawl()
		c.send(0, tt.cause)
		c.send(1, tt.cause)

		before := c.Paused()

		for range tt.images {
			c.send(0, Attempt{Evidence: Evidence{Closed: denied}})
		}

		if !before || c.Paused() != tt.paused {
			t.Errorf("%s: paused before, after = %t, %t; want true, %t", name, before, c.Paused(), tt.paused)
		}
	}
}

func TestOnlyTheFirstRunOfStragglersIsNoMeasurement(t *testing.T) {
	for name, tt := range map[string]struct {
		addresses int
		// runs holds the number of pages that the site serves between two blocks.
		runs       []int
		learnsRate bool
	}{
		"stragglers":              {addresses: 3, runs: []int{2}},
		"stragglers again":        {addresses: 3, runs: []int{2, 2}, learnsRate: true},
		"a page for each address": {addresses: 3, runs: []int{3}, learnsRate: true},
	} {
		c := &crawl{now: start}

		serve := func(pages int) {
			for page := range pages {
				c.send(page%tt.addresses, Attempt{Outcome: ok})
			}
		}

		serve(30)

		// The site is served once more, because only that ends the last block.
		for _, pages := range append(tt.runs, 1) {
			for attempt := range 10 {
				c.send(attempt%tt.addresses, Attempt{Outcome: tooMany})
			}

			serve(pages)
		}

		if got := c.whole.rate.Active(); got != tt.learnsRate {
			t.Errorf("%s: the site has a learned rate = %t, want %t", name, got, tt.learnsRate)
		}
	}
}
