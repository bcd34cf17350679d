package providertype

import (
	"testing"
	"time"
)

const (
	m      = time.Minute
	h      = time.Hour
	hourly = BillingPeriod(h)
)

func TestExpiryAgeIsShortlyBeforeTheEndOfAnHour(t *testing.T) {
	for _, tt := range []struct {
		period                        BillingPeriod
		earliest, maxAge, drain, want time.Duration
	}{
		{0, 57 * m, h, 5 * m, 57 * m},
		{hourly, 57 * m, h, 5 * m, 52 * m},
		{hourly, h, h, 0, 57 * m},
		{hourly, 57 * m, h, 24 * h, 42 * m},
		{hourly, 22*h + m, 24 * h, 5 * m, 22*h + 52*m},
		{hourly, 85 * m, 90 * m, 5 * m, 85 * m},
		{hourly, 28 * m, 30 * m, 5 * m, 28 * m},
	} {
		if got := tt.period.ExpiryAge(tt.earliest, tt.maxAge, tt.drain); got != tt.want {
			t.Errorf("%+v: got %s, want %s", tt, got, tt.want)
		}
	}
}

func TestWarning(t *testing.T) {
	const prefix = "the provider bills each started 1h, so "
	for _, tt := range []struct {
		maxAge, idleAfter time.Duration
		want              string
	}{
		{0, 0, ""},
		{h, 55 * m, ""},
		{24*h + 5*m, 115 * m, ""},
		{30 * m, 0, prefix + "replacement.maxAge 30m can cost 1h per instance (use 1h)"},
		{0, h, prefix + "autoscale.idleAfter 1h costs 2h after a short burst (use 1h55m)"},
		{65 * m, 10 * m, prefix + "replacement.maxAge 1h5m can cost 2h per instance (use 2h), and autoscale.idleAfter 10m costs 1h after a short burst (use 55m)"},
	} {
		if got := hourly.Warning(tt.maxAge, tt.idleAfter); got != tt.want {
			t.Errorf("Warning(%s, %s) = %q, want %q", tt.maxAge, tt.idleAfter, got, tt.want)
		}

		if got := BillingOf("gcp").Warning(tt.maxAge, tt.idleAfter); got != "" {
			t.Errorf("warning for billing by the second: %s", got)
		}
	}
}
