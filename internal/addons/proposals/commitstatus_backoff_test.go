package proposals

import (
	"net/http"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
)

// GitHub asks for a wait of at least a minute, and for exponentially longer ones while requests continue to fail.
func TestTheWaitsOfASecondaryRateLimitDoubleUntilASuccess(t *testing.T) {
	w := newWorld(t, github)

	for _, commit := range []string{"c1", "c2"} {
		w.outage = http.StatusForbidden
		w.set(commit, addons.PhaseSynced, succeeded(commit))
		w.wantPosts(20 * time.Second)

		if wait := attribution.LedgerOf(w.gitSync()).Failure.RetryAt.Sub(w.now.Truncate(time.Second)); wait != time.Minute {
			t.Errorf("first wait for %s = %s, want 1m0s", commit, wait)
		}

		// The waits are 1, 1, 2, 4, 8 and 16 minutes.
		w.wantPosts(40 * time.Minute)

		if w.requests != 6 {
			t.Errorf("%d retries of %s in 40 minutes, want 6", w.requests, commit)
		}

		w.outage = 0
		w.wantPosts(30*time.Minute, commit+" success: Applied")
	}
}
