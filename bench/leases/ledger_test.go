package main

import (
	"testing"
	"time"
)

const ms = time.Millisecond

// leased returns a grant with the given request, response and expiry times in milliseconds.
func leased(proxy string, sent, got, until time.Duration) *grant {
	return &grant{
		span: span{sent * ms, got * ms}, id: "lease", client: "c", pair: pair{proxy: proxy, target: "t"},
		until: until * ms, released: never,
	}
}

func (g *grant) releasedAt(at time.Duration) *grant {
	g.released = at * ms
	return g
}

func (g *grant) asExclusive() *grant {
	g.exclusive = true
	return g
}

func (g *grant) asTrial() *grant {
	g.trial = true
	return g
}

func verdictOf(v *violation) verdict {
	if v == nil {
		return ""
	}
	return v.verdict
}

func TestCheckCapacity(t *testing.T) {
	for _, tt := range []struct {
		name   string
		grants []*grant
		want   verdict
	}{
		{"two on one that may have two", []*grant{leased("two", 0, 10, 100), leased("two", 0, 20, 100)}, ""},
		{"three on one that may have two", []*grant{leased("two", 0, 10, 100), leased("two", 0, 20, 100), leased("two", 0, 30, 100)}, grantedTwice},
		{"one after the other was released", []*grant{leased("one", 0, 10, 100).releasedAt(20), leased("one", 15, 21, 100)}, ""},
		{"one before the other was released", []*grant{leased("one", 0, 10, 100).releasedAt(30), leased("one", 15, 21, 100)}, grantedTwice},
		{"one after the other expired", []*grant{leased("one", 0, 10, 100), leased("one", 90, 100, 200)}, ""},
		{"one before the other expired", []*grant{leased("one", 0, 10, 100), leased("one", 90, 99, 200)}, grantedTwice},
		{"on two proxies", []*grant{leased("one", 0, 10, 100), leased("other", 0, 10, 100)}, ""},
		{"one that expired before its response", []*grant{leased("one", 0, 10, 100), leased("one", 0, 60, 50)}, ""},
		{"an exclusive one alone", []*grant{leased("two", 0, 10, 100).asExclusive(), leased("two", 0, 100, 200)}, ""},
		{"an exclusive one beside another", []*grant{leased("two", 0, 10, 100), leased("two", 0, 50, 200).asExclusive()}, grantedTwice},
		{"another beside an exclusive one", []*grant{leased("two", 0, 10, 100).asExclusive(), leased("two", 0, 50, 200)}, grantedTwice},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := checkCapacity(tt.grants, map[string]int{"one": 1, "other": 1, "two": 2})
			if verdictOf(got) != tt.want {
				t.Errorf("found %v, want %q", got, tt.want)
			}
		})
	}
}

// aCooldown returns a cooldown that was sent at 100 ms and acknowledged at 110 ms. It lasts until at least 200
// ms.
func aCooldown() *cooldown {
	return &cooldown{span: span{100 * ms, 110 * ms}, pair: pair{"p", "t"}, duration: 100 * ms, leased: 90 * ms}
}

func aBan() *cooldown {
	r := aCooldown()
	r.ban = true
	return r
}

func unansweredCooldown() *cooldown {
	r := aCooldown()
	r.got = never
	return r
}

func clearedAt(sent, got time.Duration) []*clearance {
	return []*clearance{{span{sent * ms, got * ms}, pair{"p", "t"}}}
}

func TestCheckCooldowns(t *testing.T) {
	otherTarget := leased("p", 120, 130, 400)
	otherTarget.pair.target = "other"
	olderBan := aBan()
	olderBan.span = span{80 * ms, 95 * ms}
	for _, tt := range []struct {
		name       string
		grants     []*grant
		cooldowns  []*cooldown
		clearances []*clearance
		want       verdict
	}{
		{"granted before", []*grant{leased("p", 80, 99, 400)}, []*cooldown{aCooldown()}, nil, ""},
		{"granted perhaps before", []*grant{leased("p", 105, 130, 400)}, []*cooldown{aCooldown()}, nil, ""},
		{"granted within", []*grant{leased("p", 120, 130, 400)}, []*cooldown{aCooldown()}, nil, cooldownLost},
		{"granted perhaps after", []*grant{leased("p", 120, 200, 400)}, []*cooldown{aCooldown()}, nil, ""},
		{"granted for another target", []*grant{otherTarget}, []*cooldown{aCooldown()}, nil, ""},
		{"granted within one that was not acknowledged", []*grant{leased("p", 120, 130, 400)}, []*cooldown{unansweredCooldown()}, nil, ""},
		{"granted within, after it was cleared", []*grant{leased("p", 120, 130, 400)}, []*cooldown{aCooldown()}, clearedAt(115, 118), ""},
		{"granted within, perhaps after it was cleared", []*grant{leased("p", 120, 130, 400)}, []*cooldown{aCooldown()}, clearedAt(105, 107), ""},
		{"granted within, cleared before", []*grant{leased("p", 120, 130, 400)}, []*cooldown{aCooldown()}, clearedAt(50, 60), cooldownLost},
		{"granted within, cleared after", []*grant{leased("p", 120, 130, 400)}, []*cooldown{aCooldown()}, clearedAt(140, 150), cooldownLost},
		{"granted after a ban, for a trial", []*grant{leased("p", 300, 310, 400).asTrial()}, []*cooldown{aBan()}, nil, ""},
		{"granted after a ban, not as a trial", []*grant{leased("p", 300, 310, 400)}, []*cooldown{aBan()}, nil, cooldownLost},
		{"granted within a ban, for a trial", []*grant{leased("p", 120, 130, 400).asTrial()}, []*cooldown{aBan()}, nil, cooldownLost},
		{"granted after a ban reported by a lease that predates another ban", []*grant{leased("p", 300, 310, 400)}, []*cooldown{olderBan, aBan()}, clearedAt(96, 98), ""},
		{"granted during a trial", []*grant{leased("p", 300, 310, 400).asTrial(), leased("p", 320, 330, 400)}, []*cooldown{aBan()}, clearedAt(10, 11), cooldownLost},
		{"two trials at a time", []*grant{leased("p", 300, 310, 400).asTrial(), leased("p", 320, 330, 400).asTrial()}, []*cooldown{aBan()}, nil, cooldownLost},
		{"a trial after another has ended", []*grant{leased("p", 300, 310, 400).asTrial().releasedAt(315), leased("p", 320, 330, 400).asTrial()}, []*cooldown{aBan()}, nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := checkCooldowns(tt.grants, tt.cooldowns, tt.clearances)
			if verdictOf(got) != tt.want {
				t.Errorf("found %v, want %q", got, tt.want)
			}
		})
	}
}

func TestCertainCooldowns(t *testing.T) {
	for _, tt := range []struct {
		name       string
		cooldown   *cooldown
		clearances []*clearance
		within     span
		want       int
	}{
		{"while it lasts", aCooldown(), nil, span{120 * ms, 130 * ms}, 1},
		{"perhaps before", aCooldown(), nil, span{105 * ms, 130 * ms}, 0},
		{"perhaps after", aCooldown(), nil, span{190 * ms, 200 * ms}, 0},
		{"a ban after its time", aBan(), nil, span{290 * ms, 300 * ms}, 1},
		{"once it was cleared", aCooldown(), clearedAt(115, 118), span{120 * ms, 130 * ms}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLedger(nil)
			l.cooldowns, l.clearances = []*cooldown{tt.cooldown}, tt.clearances
			if got := l.certainCooldowns("p", tt.within); len(got) != tt.want {
				t.Errorf("%d cooldowns are due, want %d", len(got), tt.want)
			}
			if got := l.certainCooldowns("another", tt.within); len(got) != 0 {
				t.Errorf("%d cooldowns of another proxy are due", len(got))
			}
		})
	}
}

func TestLedgerChecksAndPrunesGrants(t *testing.T) {
	now := 0 * ms
	l := newLedger(func() time.Duration { return now })
	one, two := leased("one", 0, 10, 100), leased("one", 50, 60, 200)
	l.addGrant(one)
	now = 40 * ms
	l.release(one)
	l.addGrant(two)
	if v := l.check(map[string]int{"one": 1}); v != nil {
		t.Fatalf("found %v of leases that follow each other", v)
	}
	third := leased("one", 150, 160, 170)
	l.addGrant(third)
	l.extend(two, 150*ms)
	if v := l.check(map[string]int{"one": 1}); verdictOf(v) != grantedTwice {
		t.Errorf("found %v, want %q", v, grantedTwice)
	}
	now = 10 * time.Minute
	l.grants = []*grant{one, two}
	if v := l.check(map[string]int{"one": 1}); v != nil || len(l.grants) != 0 {
		t.Errorf("found %v and kept %d leases that were over long ago", v, len(l.grants))
	}
}
