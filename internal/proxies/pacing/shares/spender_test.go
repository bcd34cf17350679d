package shares

import (
	"testing"
	"time"
)

// The simulation in package slots tests both sides together. This pins the moments at which a gateway may spend.
func TestWhenAShareMayBeSpent(t *testing.T) {
	const grace = time.Minute
	renewed := time.Unix(1000, 0)
	for name, tt := range map[string]struct {
		perMinute        float64
		recalled, cutOff bool
		after            time.Duration
		want             bool
	}{
		"in contact":                          {600, false, false, 0, true},
		"cut off":                             {600, false, true, grace, true},
		"after the grace period":              {600, false, true, grace + 1, false},
		"recalled":                            {600, true, false, 10 * time.Second, false},
		"recalled, within the first interval": {600, true, true, StandbyAfter + 100*time.Millisecond, false},
		"recalled, after the first interval":  {600, true, true, StandbyAfter + 125*time.Millisecond, true},
		"low rate":                            {10, false, false, 10 * time.Second, false},
		"low rate, before the API notices":    {10, false, true, SilentAfter, false},
		"low rate, after the API notices":     {10, false, true, StandbyAfter + 1, true},
	} {
		s := Spender{Limits: map[string]Limit{"shop.example": {PerMinute: tt.perMinute, PerProxy: Unlimited, Concurrent: Unlimited}}}

		granted := HeartbeatReply{Share: AllGateways}
		if tt.recalled {
			granted.Recalled = map[SiteID]bool{IDOf("shop.example"): false}
		}
		s.Renew(granted, renewed.Add(grace), renewed)
		now := renewed.Add(tt.after)

		b := s.Balance("shop.example", tt.cutOff, now)
		if got := b.Usable && b.Exceeded(now) == ""; got != tt.want {
			t.Errorf("%s: may spend = %t, want %t", name, got, tt.want)
		}
	}
}
