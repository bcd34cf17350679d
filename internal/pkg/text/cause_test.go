package text_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"example.com/fairlead/internal/pkg/text"
)

func TestShortenRemovesTheCauseLast(t *testing.T) {
	name := strings.Repeat("n", 63)
	before := "rolled back to revision 1: not healthy within 5m0s: Degraded: Deployment " + name + "/" + name + ": 0 of 1 replicas are ready; failing pods: " + name + "; "
	after := "; and 2 more\nCommit: 6e83cc6 by Ann: " + strings.Repeat("ü", 60)

	for cause, want := range map[string]string{
		"container " + name + " exited with code 137 (OOMKilled)":                                                         "exited with code 137 (OOMKilled)",
		"container " + name + " exited with code 137, probably because its startup or liveness probe fails":               "liveness probe fails",
		"container " + name + " fails its readiness probe":                                                                "fails its readiness probe",
		"container web waits: ImagePullBackOff: Back-off pulling image \"example.com/web:typo\": " + name + name + name:   "example.com/web:typo",
		"a pod is not scheduled: Unschedulable: 0/120 nodes are available: 90 Insufficient memory, " + name + name + name: "Insufficient memory",
	} {
		for _, limit := range []int{120, 200, 600} {
			// A message is shortened again on its way to a list or a notification.
			got := text.Shorten(text.Shorten(before+cause+after, 600), limit)
			if !strings.Contains(got, want) || !strings.HasPrefix(got, "rolled") || len(got) > limit {
				t.Errorf("limit %d: got %d bytes without %q or the start: %s", limit, len(got), want, got)
			}
		}

		for limit := range 300 {
			if got := text.Shorten(before+cause+"ü"+after, limit); len(got) > max(limit, len(" … ")) || !utf8.ValidString(got) {
				t.Errorf("limit %d: got %d bytes: %q", limit, len(got), got)
			}
		}
	}
}

func TestShortenRetainsTheEndOfAnyOtherMessage(t *testing.T) {
	if got, want := text.Shorten("fetch the index of the repository: not found", 23), "fetch the … not found"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShortenRetainsTheErrorThatFollowsARollback(t *testing.T) {
	const (
		start   = "rolled back to revision 1 after the upgrade failed (not healthy within 15s: Degraded: Deployment shop/web: 0 of 1 replicas are ready; container web "
		current = "; build the folder clusters/production/app: parse clusters/production/app/typo.yaml: yaml: line 1: did not find expected node content"
		staying = "; staying there until the definition changes or someone syncs"
	)

	for _, cause := range []string{
		"exited with code 1", "exited with code 137 (OOMKilled); and 2 more", `waits: ImagePullBackOff: Back-off pulling image "example.com/web:typo": ` + strings.Repeat("ü", 99),
	} {
		past := start + cause + ")"

		if got := text.Shorten(past+current, 180); !strings.HasPrefix(got, "rolled back") || !strings.HasSuffix(got, current) || !strings.Contains(got, "…") {
			t.Errorf("got %q, want the start, a mark and the whole current error", got)
		}

		if got := text.Shorten(past+staying, 180); !strings.Contains(got, cause[:18]) {
			t.Errorf("got %q, want the cause of the rollback", got)
		}

		for limit := range 300 {
			if got := text.Shorten(past+current, limit); len(got) > max(limit, len(" … ")) || !utf8.ValidString(got) {
				t.Errorf("limit %d: got %d bytes: %q", limit, len(got), got)
			}
		}
	}
}

func TestShortenMarksARemovedEnd(t *testing.T) {
	message := strings.Repeat("a", 200) + " exited with code 1; " + strings.Repeat("b", 200)

	if got := text.Shorten(message, 120); !strings.HasSuffix(got, "exited with code 1; …") || text.Cause(got) != text.Cause(message) {
		t.Errorf("got %q, want the same cause, and a mark after it", got)
	}
}
