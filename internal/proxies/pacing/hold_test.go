package pacing

import (
	"net/http"
	"testing"
	"time"
)

var holdStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestDecide(t *testing.T) {
	var (
		forbidden = Refusal{Outcome: Outcome{Status: http.StatusForbidden}}
		tooMany   = Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests}}
		announced = Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests, Wait: time.Minute}}
		challenge = Refusal{Outcome: forbidden.Outcome, SetsCookie: true}
	)

	for name, tt := range map[string]struct {
		request ClientRequest
		refusal Refusal
		// earlier is how many pages were refused and delivered before, one in each second.
		earlier int
		want    HoldDecision
	}{
		"with a control":               {ClientRequest{Comparable: true}, forbidden, 0, HoldDecision{Unbounded, 4, Funded}},
		"a banned address":             {ClientRequest{Key: 1}, Refusal{Outcome: forbidden.Outcome, Banned: true}, 0, HoldDecision{Unbounded, 4, Funded}},
		"a lone page":                  {ClientRequest{}, forbidden, 0, HoldDecision{HoldPrompt, 4, Unexplained}},
		"five pages":                   {ClientRequest{}, forbidden, 4, HoldDecision{Unbounded, 4, HoldBlock}},
		"five in a new directory":      {ClientRequest{Directory: 1}, forbidden, 4, HoldDecision{4 * HoldPrompt, 4, HoldBlock}},
		"a block without end":          {ClientRequest{}, forbidden, 610, HoldDecision{0, 1, Spent}},
		"a long block":                 {ClientRequest{}, forbidden, 130, HoldDecision{Unbounded, 4, HoldBlock}},
		"the same, in a new directory": {ClientRequest{Directory: 1}, forbidden, 130, HoldDecision{0, 1, Spent}},
		"a challenge":                  {ClientRequest{Comparable: true}, challenge, 0, HoldDecision{HoldPrompt, 4, HoldPersonal}},
		"a login":                      {ClientRequest{Cookie: 1}, forbidden, 0, HoldDecision{HoldPrompt, 4, HoldPersonal}},
		"a visitor's cookie":           {ClientRequest{Cookie: 1}, tooMany, 0, HoldDecision{Unbounded, 4, Funded}},
		"a cookie that stays in use":   {ClientRequest{Cookie: 1}, forbidden, 130, HoldDecision{Unbounded, 4, HoldBlock}},
		"a key":                        {ClientRequest{Key: 1, Reads: true}, tooMany, 0, HoldDecision{HoldPrompt, 4, HoldPersonal}},
		"a key that stays in use":      {ClientRequest{Key: 1, Reads: true}, tooMany, 1, HoldDecision{Unbounded, 4, Funded}},
		"a key that stays refused":     {ClientRequest{Key: 1, Reads: true}, tooMany, 130, HoldDecision{0, 1, Spent}},
		"a second POST":                {ClientRequest{Key: 1, Directory: 1}, tooMany, 1, HoldDecision{0, 1, Spent}},
		"a POST that was served":       {ClientRequest{Key: 1}, tooMany, 1, HoldDecision{Unbounded, 4, Funded}},
		"Retry-After":                  {ClientRequest{Key: 1}, announced, 0, HoldDecision{Unbounded, 4, Funded}},
		"a second image":               {ClientRequest{Directory: 1, Comparable: true}, forbidden, 1, HoldDecision{0, 2, HoldClosed}},
		"a sixth image":                {ClientRequest{Directory: 1, Comparable: true}, forbidden, 5, HoldDecision{0, 1, HoldClosed}},
	} {
		var (
			s   HoldMemory
			got HoldDecision
		)

		s.Served(&ClientRequest{}, false, 0, holdStart)

		for page := range tt.earlier + 1 {
			now := holdStart.Add(time.Duration(page+1) * time.Second)
			tt.request.Page++
			tt.refusal.At = now

			r := tt.request
			r.FirstSent = now

			s.Arrived(&r, now)
			s.Refused(&r, tt.refusal)
			got = s.Decide(&r, now)
			s.Delivered(r, true, now)
		}

		if got != tt.want {
			t.Errorf("%s: decision = %v, want %v", name, got, tt.want)
		}
	}
}

func TestTimeoutIsLearnedOnlyFromAClientThatReturns(t *testing.T) {
	for name, tt := range map[string]struct {
		ages        []time.Duration
		pause, want time.Duration
	}{
		"a timeout":      {[]time.Duration{9500 * time.Millisecond}, time.Second, 10 * time.Second},
		"an interrupt":   {[]time.Duration{7 * time.Second}, time.Second, 0},
		"a cancellation": {[]time.Duration{time.Second}, time.Second, 0},
		"a stop":         {[]time.Duration{10 * time.Second}, time.Minute, 0},
		"a restart":      {[]time.Duration{time.Minute, 3 * time.Second}, time.Second, time.Minute},
	} {
		var c Client

		for _, age := range tt.ages {
			c.HungUp(age, false, holdStart)
		}

		if got := c.Timeout(holdStart.Add(tt.pause), holdStart.Add(tt.pause)); got != tt.want {
			t.Errorf("%s: timeout = %s, want %s", name, got, tt.want)
		}
	}
}

func TestStatusOfAForbiddenPageIsNotTakenForAnOutage(t *testing.T) {
	var s HoldMemory

	for _, want := range []HoldDecision{{Unbounded, 4, Funded}, {HoldPrompt, 4, Unexplained}} {
		r := ClientRequest{Cookie: 1, Page: 1, FirstSent: holdStart}

		s.Served(&ClientRequest{}, false, 0, holdStart)
		s.Refused(&r, Refusal{Outcome: Outcome{Status: http.StatusServiceUnavailable}, At: holdStart})

		if got := s.Decide(&r, holdStart); got != want {
			t.Errorf("decision = %v, want %v", got, want)
		}

		s.Delivered(r, true, holdStart)
	}
}

func TestResponseOnItsWayDoesNotHideABlock(t *testing.T) {
	var s HoldMemory

	pages := []*ClientRequest{{Page: 1}, {Page: 2}, {Page: 3}}
	refuseAll := func(at time.Time) {
		for _, r := range pages {
			s.Refused(r, Refusal{Outcome: Outcome{Status: http.StatusForbidden}, At: at})
		}
	}

	refuseAll(holdStart)
	s.Served(&ClientRequest{}, false, 2*time.Second, holdStart.Add(time.Second))
	refuseAll(holdStart.Add(2 * time.Second))

	if got, want := s.Decide(pages[0], holdStart.Add(2*time.Second)), (HoldDecision{Unbounded, 4, HoldBlock}); got != want {
		t.Errorf("decision = %v, want %v", got, want)
	}
}

func TestBudgetGrowsWhenAHeldRequestIsServed(t *testing.T) {
	for cured, budget := range map[time.Duration]time.Duration{
		0:                firstBudget,
		5 * time.Second:  firstBudget + 40*time.Second,
		90 * time.Second: fullBudget,
	} {
		var s HoldMemory

		refuse := func(r *ClientRequest, at time.Time) {
			s.Refused(r, Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests}, At: at})
		}

		held := ClientRequest{Page: 1, FirstSent: holdStart}
		now := holdStart.Add(cured)

		refuse(&held, holdStart)
		s.Served(&held, false, 0, now)

		next := ClientRequest{Page: 2, FirstSent: now}
		refuse(&next, now)

		got := [2]HoldReason{s.Decide(&next, now.Add(budget)).Reason, s.Decide(&next, now.Add(budget+time.Second)).Reason}
		if want := [2]HoldReason{Funded, Spent}; got != want {
			t.Errorf("after a wait of %s has paid, reasons at and after %s = %q, want %q", cured, budget, got, want)
		}
	}
}

func TestDisprovedWaitConcernsItsPageOnlyUntilItEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		after, wait time.Duration
		want        HoldReason
	}{
		"a like wait":     {time.Minute, 9 * time.Minute, HoldClosed},
		"a short wait":    {time.Minute, time.Second, Funded},
		"the next period": {11 * time.Minute, 10 * time.Minute, Funded},
	} {
		var s HoldMemory

		refuse := func(wait time.Duration, at time.Time) HoldReason {
			r := ClientRequest{FirstSent: at}
			s.Refused(&r, Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests, Wait: wait}, At: at})

			return s.Decide(&r, at).Reason
		}

		refuse(10*time.Minute, holdStart)
		s.DisproveWait()

		if got := refuse(tt.wait, holdStart.Add(tt.after)); got != tt.want {
			t.Errorf("%s: reason = %q, want %q", name, got, tt.want)
		}
	}
}

func TestBudgetGrowsWhenABlockEndsAfterItWasSpent(t *testing.T) {
	const block = 130 * time.Second

	var s HoldMemory

	for round, want := range []HoldReason{Spent, HoldBlock} {
		var got HoldReason

		first := holdStart.Add(time.Duration(round) * 2 * block)
		s.Served(&ClientRequest{}, false, 0, first)

		for page := range uint32(block / time.Second) {
			now := first.Add(time.Duration(page) * time.Second)
			r := ClientRequest{Page: page, FirstSent: now}

			s.Refused(&r, Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests}, At: now})
			got = s.Decide(&r, now).Reason
		}

		if got != want {
			t.Errorf("reason at the end of block %d = %q, want %q", round+1, got, want)
		}
	}
}

func TestRequestAroundAHangUpIsNoTrial(t *testing.T) {
	for after, want := range map[time.Duration]bool{-time.Second: false, returnWithin - time.Second: false, returnWithin: true} {
		var s HoldMemory

		hungUp := holdStart.Add(10 * time.Second)

		s.Refused(&ClientRequest{}, Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests, Wait: time.Minute}, At: holdStart})
		s.HungUp(hungUp)

		if got := s.TakeTrial(&ClientRequest{}, 9*time.Second, hungUp.Add(after), hungUp.Add(2*returnWithin)); got != want {
			t.Errorf("trial for a request that arrived %s after the hang-up = %t, want %t", after, got, want)
		}
	}
}

func TestHangUpStopsNoTrialOfALongWait(t *testing.T) {
	var s HoldMemory

	hungUp := holdStart.Add(10 * time.Second)

	s.Refused(&ClientRequest{}, Refusal{Outcome: Outcome{Status: http.StatusTooManyRequests, Wait: 10 * time.Minute}, At: holdStart})
	s.HungUp(hungUp)

	if !s.TakeTrial(&ClientRequest{}, 2*time.Minute, hungUp, hungUp) {
		t.Error("the next request is no trial, so a crawler whose timeout is unknown would lose every page")
	}
}
