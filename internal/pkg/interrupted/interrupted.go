// Package interrupted tells a sync that a person has canceled in Temporal from one that has failed. Both have the phase Error.
package interrupted

import (
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// resumeDelay is the workflow's first retry delay. The retry of any later failure is further from the stop.
const resumeDelay = time.Minute

// Sync reports whether the add-on only waits to resume an operation that was canceled or terminated.
func Sync(s *addons.AddonStatus) bool {
	for _, e := range slices.Backward(s.History) {
		if e.Purpose != addons.PurposeHeal {
			return e.Outcome == addons.OutcomeStopped && s.NextTry != nil && s.NextTry.Sub(e.At.Time) <= resumeDelay
		}
	}

	return false
}
