//go:build verify

package e2e

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

// checkOperationHistory breaks the README's add-on and replaces its proxy, which were created after since. It then reads
// what happened in the Temporal UI, and deletes both.
func checkOperationHistory(t *testing.T, s *stack, since time.Time) {
	temporal := s.temporal()
	addon := "addon/hello/" + s.helloField(".metadata.uid")
	proxy := wire.ProxyID(ref.Of(s.proxy("demo")))

	localtest.ExpectOperations(t, temporal, addon, "sync Completed")

	signal := func(input map[string]string) {
		if err := temporal.SignalWorkflow(t.Context(), addon, "", wire.SignalSync, input); err != nil {
			t.Fatal(err)
		}
	}

	t.Log("an upgrade that stays unhealthy is a failed sync, followed by a rollback")
	s.kubectl("wait", "--for=condition=Ready", "radd/hello", "--timeout=2m")

	broken := s.planOfHello(`{"remediation": {"rollback": true, "timeout": "10s"},
		"patches": [{"target": {"kind": "Service"}, "patch": "[{op: add, path: /spec/type, value: LoadBalancer}]"}]}`)
	signal(map[string]string{"plan": broken})

	t.Log("a replacement waits for the README's lease")
	s.kubectl("annotate", "proxy/demo", "crawl.example.com/replace=1 blocked")
	localtest.ExpectOperations(t, temporal, proxy, "create Completed, replace Running")
	localtest.ExpectOperations(t, temporal, addon, "sync Completed, sync Failed, rollback Completed")
	s.kubectl("patch", "proxy/demo", "--type=merge", "-p", `{"spec": {"replacement": {"drainTimeout": "1s"}}}`)
	localtest.ExpectOperations(t, temporal, proxy, "create Completed, replace Completed")

	t.Log("an old hash under a mistaken key approves nothing")

	fixed := s.planOfHello(`{"remediation": null, "patches": null, "values": "greeting: Good evening"}`)

	signal(map[string]string{"planHash": broken, "who": "mistaken"})
	eventually.Sees(t, "the warnings", time.Minute, func() (bool, string) {
		out := s.kubectl("events", "--for=radd/hello", "--types=Warning")

		return strings.Contains(out, "SyncRefused") && strings.Contains(out, "unknown keys: planHash"), out
	})
	signal(map[string]string{"planHash": fixed, "who": "on-call"})
	localtest.ExpectOperations(t, temporal, addon, "sync Completed, sync Failed, rollback Completed, sync Completed")

	syncs := strings.Fields(s.helloField(".status.history[*].workflow"))
	if len(syncs) != 4 {
		t.Fatalf("status.history names the workflows %v, want four", syncs)
	}

	if failed := s.failedSteps(syncs[1]); !slices.Equal(failed, []string{wire.ActivityAddonVerify}) {
		t.Errorf("the failed steps of %s are %v, want only the health check", syncs[1], failed)
	}

	b := newBrowser(t)
	list := s.operationsSince(since)
	replaced := s.proxy("demo").Status
	b.readOperation(list, "failed", syncs[1], "not healthy within 10s", "its load balancer has no address")
	b.readOperation(list, "approved", syncs[3], "approved by on-call", "1 to update")
	b.readOperation(list, "replaced", replaced.Current().Workflow, "requested by kubectl-annotate: blocked", "old address", "new address "+replaced.IP, "it passed a probe")
	s.kubectl("delete", "proxy/demo", "--timeout=3m")
	localtest.ExpectOperations(t, temporal, proxy, "create Completed, replace Completed, delete Completed")
	s.kubectl("annotate", "radd/hello", "rendimiento.ai/uninstall=true")
	s.kubectl("delete", "radd/hello", "--timeout=60s")
}

func (s *stack) helloField(path string) string {
	return s.kubectl("get", "radd/hello", "-o", "jsonpath={"+path+"}")
}

// planOfHello changes the spec of the add-on hello, and returns the hash of the plan that then waits.
func (s *stack) planOfHello(spec string) (hash string) {
	previous := s.helloField(".status.plan.hash")
	s.kubectl("patch", "radd/hello", "--type=merge", "-p", `{"spec": `+spec+`}`)

	eventually.Sees(s.t, "a new plan", 2*time.Minute, func() (bool, string) {
		hash = s.helloField(".status.plan.hash")

		return hash != "" && hash != previous, hash
	})

	return hash
}

// failedSteps returns the activities of an operation that ended in a failure.
func (s *stack) failedSteps(id string) (names []string) {
	history, err := historytest.Read(s.t.Context(), s.temporal(), id, "")
	if err != nil {
		s.t.Fatal(err)
	}

	for _, e := range history.GetEvents() {
		if failed := e.GetActivityTaskFailedEventAttributes(); failed != nil {
			scheduled := history.GetEvents()[failed.GetScheduledEventId()-1]
			names = append(names, scheduled.GetActivityTaskScheduledEventAttributes().GetActivityType().GetName())
		}
	}

	return names
}

// operationsSince returns the banner's link to the list of operations, narrowed to those that started after a time.
func (s *stack) operationsSince(since time.Time) string {
	link, err := url.Parse(regexp.MustCompile(`http\S+/workflows\?query=\S+`).FindString(s.out.String()))
	if err != nil {
		s.t.Fatal(err)
	}

	query := fmt.Sprintf("%s AND StartTime > %q", link.Query().Get("query"), since.UTC().Format(time.RFC3339Nano))
	link.RawQuery = url.Values{"query": {query}}.Encode()

	return link.String()
}

// readOperation opens a list of operations, clicks one, and waits until its page shows the words. It saves
// both pages in $FAIRLEAD_SCREENSHOTS, if that is set.
func (b *browser) readOperation(list, picture, id string, words ...string) {
	save := func(name string) {
		if dir := os.Getenv("FAIRLEAD_SCREENSHOTS"); dir != "" {
			b.screenshot(filepath.Join(dir, name+".png"))
		}
	}

	b.open(list, "5 COMPLETED", "1 FAILED", id)
	save("operations")

	browse(b, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector('a[href*=%q]').click()`, url.PathEscape(id))))
	b.await(words...)
	save("operation-" + picture)
}
