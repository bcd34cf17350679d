//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	enumspb "go.temporal.io/api/enums/v1"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// checkWorkflowLinks verifies that each Workflow button opens the run that did the work, not a later, idle one.
func checkWorkflowLinks(t *testing.T, s *stack, b *browser) {
	temporal := s.temporal()
	for page, want := range map[string]string{
		"/proxies/default/demo": wire.ActivityCreate, "/pools/default/eu": wire.ActivityCreateMembers,
		"/addons/longhorn": wire.ActivityAddonApply, "/git": wire.ActivityGitApply,
	} {
		b.open(s.http+page, "Workflow")
		link := browse(b, chromedp.Evaluate[string](`document.querySelector('a[href^="/workflow"]').href`))
		eventually.Sees(t, "the run of "+page+" has "+want, time.Minute, func() (bool, string) {
			_, target, _ := strings.Cut(s.redirectOf(link), "/workflows/")
			escaped, run, _ := strings.Cut(target, "/")
			id, _ := url.PathUnescape(escaped)
			var activities []string
			events := temporal.GetWorkflowHistory(t.Context(), id, run, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
			for events.HasNext() {
				e, err := events.Next()
				if err != nil {
					return false, err.Error()
				}
				activities = append(activities, e.GetActivityTaskScheduledEventAttributes().GetActivityType().GetName())
			}
			return slices.Contains(activities, want), fmt.Sprint(target, activities)
		})
	}
}

// redirectOf returns where a link of the console leads an operator.
func (s *stack) redirectOf(link string) string {
	token, err := os.ReadFile(filepath.Join(s.dir, "operator.token"))
	if err != nil {
		s.t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, link, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Fairlead-Token", strings.TrimSpace(string(token)))
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		s.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.Header.Get("Location")
}
