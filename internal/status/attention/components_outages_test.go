package attention

import (
	"slices"
	"testing"
	"time"

	coordination "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/internal/addons/promotion"
)

func TestAFullListOfOutagesRetainsTheRecentUptimes(t *testing.T) {
	t.Parallel()

	const day = 24 * time.Hour

	// Each entry is an uptime and the outage that follows it.
	type cycle struct{ up, down time.Duration }

	weeks := slices.Repeat([]cycle{{7 * day, time.Minute}}, maxOutages)
	night := []cycle{{12 * time.Hour, 12 * time.Hour}}

	for name, c := range map[string]struct {
		recent []cycle
		want   time.Duration
	}{
		"two restarts":          {[]cycle{{30 * time.Hour, time.Minute}}, 30 * time.Hour},
		"a shutdown each night": {slices.Repeat(night, 10), 5 * day},
		"a crash loop":          {slices.Concat(night, slices.Repeat([]cycle{{0, 5 * time.Minute}}, 100)), 12 * time.Hour},
	} {
		now := time.Date(2026, time.January, 5, 12, 0, 0, 0, time.UTC)
		lease := &coordination.Lease{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}}

		for _, next := range slices.Concat(weeks, c.recent) {
			lease.Spec.RenewTime = &metav1.MicroTime{Time: now.Add(next.up)}
			now = now.Add(next.up + next.down)

			// The end of an outage is rounded up to the next second.
			annotations := map[string]string{}
			new(Heartbeat).recordOutages(annotations, lease, now.Add(-time.Second))
			lease.Annotations = annotations
		}

		since := now
		for _, next := range c.recent {
			since = since.Add(-next.up - next.down)
		}

		var uptime time.Duration

		outages := promotion.RecordedOutages(lease)
		for i := 1; i < len(outages); i++ {
			if start := outages[i-1].To; !start.Before(since) {
				uptime += outages[i].From.Sub(start)
			}
		}

		if uptime != c.want || len(outages) != maxOutages {
			t.Errorf("%s: recent uptime = %s with %d outages, want %s with %d", name, uptime, len(outages), c.want, maxOutages)
		}
	}
}
