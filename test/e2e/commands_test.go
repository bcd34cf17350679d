//go:build verify

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// prints runs a command line that must succeed and print want.
func (s *stack) prints(want, line string) {
	s.t.Helper()

	if out := s.fairlead(strings.Fields(line)...); !strings.Contains(out, want) {
		s.t.Errorf("fairlead %s printed %q, want %q", line, out, want)
	}
}

// refuses runs a command line that must fail and print want.
func (s *stack) refuses(want, line string) {
	s.t.Helper()

	if out, err := s.tryFairlead(strings.Fields(line)...); err == nil || !strings.Contains(out, want) {
		s.t.Errorf("fairlead %s printed %q with error %v, want a failure with %q", line, out, err, want)
	}
}

// awaitActivity waits for timeline entries about an object, each of which starts with "WHO: MESSAGE".
func (s *stack) awaitActivity(name string, want ...string) {
	s.t.Helper()
	eventually.Sees(s.t, "the timeline has "+strings.Join(want, "; "), time.Minute, func() (bool, string) {
		var page client.ActivityPage
		s.call(http.MethodGet, "/v1/activity?name="+name, "", &page)

		var entries strings.Builder
		for _, e := range page.Entries {
			entries.WriteString(e.Who + ": " + e.Message + "\n")
		}

		return !slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(entries.String(), w) }), entries.String()
	})
}
