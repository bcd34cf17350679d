package attention

import (
	"encoding/json"
	"slices"
	"time"

	coordination "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/promotion"
)

// maxOutages bounds the annotation to 2 kB, because the Lease is written every few seconds.
const maxOutages = 32

func recordsOutages(lease client.ObjectKey) bool { return lease.Name == promotion.HeartbeatLease }

// recordOutages adds the outages of the stored Lease to the annotations of its renewal, with the one that this renewal
// begins or ends.
func (h *Heartbeat) recordOutages(annotations map[string]string, stored *coordination.Lease, now time.Time) {
	outages := promotion.RecordedOutages(stored)

	// The stored renewal may be a minute old, or come from a replica whose clock is behind.
	lastSign := slices.MaxFunc([]time.Time{promotion.LastRenewal(stored), h.working}, time.Time.Compare)
	restartedAlone := h.Seldom && h.working.IsZero()
	failing := hasProblem(annotations)
	interrupted := failing || restartedAlone || now.Sub(lastSign) > promotion.MaxSilence

	if interrupted && stored.ResourceVersion != "" {
		outages = promotion.BeginOutage(outages, lastSign)
	}

	// The end is rounded up, because a soak must never be cut short.
	if !failing && !promotion.DownSince(outages).IsZero() {
		outages[len(outages)-1].To = now.UTC().Truncate(time.Second).Add(time.Second)
	}

	if len(outages) > maxOutages {
		outages = mergeClosest(outages)
	}

	if len(outages) > 0 {
		encoded, _ := json.Marshal(outages) // times that were decoded can be encoded
		annotations[promotion.AnnotationOutages] = string(encoded)
	}
}

// mergeClosest replaces two outages by one that spans both, so that the uptime between them no longer counts. It chooses
// the uptime that is shortest for its age. By age alone, a crash loop would erase the soaks of the weeks before it. By
// length alone, last year's weeks would erase each day of a cluster that is now switched off at night.
func mergeClosest(outages []promotion.Outage) []promotion.Outage {
	newest := outages[len(outages)-1]

	// The times are rounded outwards, so two outages may overlap.
	weight := func(i int) float64 {
		uptime := max(outages[i].From.Sub(outages[i-1].To), 0)
		age := max(newest.From.Sub(outages[i-1].To), time.Second)

		return uptime.Seconds() / age.Seconds()
	}
	closest := 1

	for i := 2; i < len(outages); i++ {
		if weight(i) < weight(closest) {
			closest = i
		}
	}

	outages[closest-1].To = outages[closest].To

	return slices.Delete(outages, closest, closest+1)
}
