package watch

import (
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// The delay between two attempts to restore skipped objects doubles from firstSkippedDelay up to maxSkippedDelay.
const (
	firstSkippedDelay = time.Second
	maxSkippedDelay   = 30 * time.Minute
)

// skippedRetry is the backoff of one add-on's attempts to restore skipped objects.
type skippedRetry struct {
	next  time.Time
	delay time.Duration
}

// retriesSkipped reports whether an attempt to restore the add-on's skipped objects is due, and counts it. Only a
// write shows whether a refusal lasts, and each attempt adds to the workflow's history.
func (w *Drift) retriesSkipped(a *addons.Addon) bool {
	// The inventory changes with each object that is restored, which resets the backoff.
	key := a.Name + " " + a.Status.Sets.Inventory
	stored, _ := w.skipped.Get(key)
	last, _ := stored.(skippedRetry)

	now := w.Previewer.Now()
	if now.Before(last.next) {
		return false
	}

	delay := min(max(2*last.delay, firstSkippedDelay), maxSkippedDelay)
	w.skipped.Set(key, skippedRetry{next: now.Add(delay), delay: delay}, 2*maxSkippedDelay)

	return true
}
