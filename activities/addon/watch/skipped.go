package watch

import (
	"math"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// skippedBackoff is the delay between two attempts to restore skipped objects.
var skippedBackoff = wait.Backoff{Duration: time.Second, Factor: 2, Cap: 30 * time.Minute, Steps: math.MaxInt}

// skippedRetry is the backoff of one add-on's attempts to restore skipped objects.
type skippedRetry struct {
	next    time.Time
	backoff wait.Backoff
}

// retriesSkipped reports whether an attempt to restore the add-on's skipped objects is due, and counts it. Only a
// write shows whether a refusal lasts, and each attempt adds to the workflow's history.
func (w *Drift) retriesSkipped(a *addons.Addon) bool {
	// The inventory changes with each object that is restored, which resets the backoff.
	key := a.Name + " " + a.Status.Sets.Inventory
	stored, _ := w.skipped.Get(key)

	retry, ok := stored.(skippedRetry)
	if !ok {
		retry.backoff = skippedBackoff
	}

	now := w.Previewer.Now()
	if now.Before(retry.next) {
		return false
	}

	retry.next = now.Add(retry.backoff.Step())
	w.skipped.Set(key, retry, 2*skippedBackoff.Cap)

	return true
}
