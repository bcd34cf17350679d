//go:build verify

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	localtemporal "example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

// listedIDs returns the workflow ID of each row of the Temporal UI's list.
const listedIDs = `[...document.querySelectorAll('[data-testid=workflows-summary-configurable-table-row]')]
	.map(row => decodeURIComponent(row.querySelector('a[href*="/workflows/"]').pathname.split("/")[4])).sort()`

func TestTheTemporalUIFiltersThePrintedLinks(t *testing.T) {
	t.Parallel()

	server := startTemporalWithUI(t)
	ui := temporalui.UI{URL: server.UI, Namespace: client.DefaultNamespace}
	runSampleWorkflows(t, localtest.DialTemporal(t, server.Address, ui.Namespace))

	b := newBrowser(t)
	b.forbidOtherHosts(server.UI)

	t.Log("a click on a status leaves exactly the operations that have it")
	b.open(ui.Operations(), "3 COMPLETED", "2 FAILED")
	b.awaitRows("create/failed", "create/ok", "sync/continued", "sync/failed", "sync/ok")
	b.press("workflow-status-Failed")
	b.awaitRows("create/failed", "sync/failed")

	if dir := os.Getenv("FAIRLEAD_SCREENSHOTS"); dir != "" {
		b.screenshot(filepath.Join(dir, "failed-operations.png"))
	}

	b.follow(url.PathEscape("sync/failed"))
	b.await(`"fail"`, "the sample failed")

	t.Log("a waiting plan can be found, read and terminated")
	b.open(ui.WaitingPlans(true), "1 RUNNING")
	b.press("workflow-status-Running")
	b.awaitRows("addon/waiting")
	b.follow(url.PathEscape("addon/waiting"))
	b.follow("/user-metadata")
	b.awaitScript("the rendered details", `[...document.querySelectorAll("iframe")].some(f => f.contentDocument?.body?.innerText.includes("waits for approval"))`)
	b.press("terminate-button")
	b.awaitScript("the confirmation", clickScript("#terminate-confirmation-modal[open] [data-testid=confirm-modal-button]"))
	b.await("TERMINATED")
}

func startTemporalWithUI(t *testing.T) *localtemporal.Server {
	bin := localtest.Dir(t)

	free, err := ports.Reserve(2)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(free.Release)

	dir := t.TempDir()

	group, err := child.NewGroup(dir)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := group.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})

	server, err := localtemporal.Start(t.Context(), group, localtemporal.Options{Dir: dir, BinDir: bin, Port: free.Ports[0], UIPort: free.Ports[1], Disposable: true})
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(server.Close)

	return server
}

// runSampleWorkflows starts operations of two types, and workflows that are not operations.
func runSampleWorkflows(t *testing.T, c client.Client) {
	const queue = "samples"

	w := worker.New(c, queue, worker.Options{})
	for _, name := range []string{wire.WorkflowAddonSync, wire.WorkflowProxyCreate, wire.WorkflowAddon} {
		w.RegisterWorkflowWithOptions(sampleWorkflow, workflow.RegisterOptions{Name: name})
	}

	if err := w.Start(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(w.Stop)

	for _, sample := range []struct{ id, kind, outcome, phase string }{
		{id: "sync/ok", kind: wire.WorkflowAddonSync},
		{id: "sync/failed", kind: wire.WorkflowAddonSync, outcome: "fail"},
		{id: "sync/continued", kind: wire.WorkflowAddonSync, outcome: "continue"},
		{id: "create/ok", kind: wire.WorkflowProxyCreate},
		{id: "create/failed", kind: wire.WorkflowProxyCreate, outcome: "fail"},
		{id: "addon/failed", kind: wire.WorkflowAddon, outcome: "fail", phase: wire.AddonOutOfSync},
		{id: "addon/idle", kind: wire.WorkflowAddon, outcome: "wait", phase: wire.AddonSynced},
		{id: "addon/waiting", kind: wire.WorkflowAddon, outcome: "wait", phase: wire.AddonOutOfSync},
	} {
		run, err := c.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{
			ID: sample.id, TaskQueue: queue, TypedSearchAttributes: temporal.NewSearchAttributes(wire.KeyAddonPhase.ValueSet(sample.phase)),
		}, sample.kind, sample.outcome)
		if err != nil {
			t.Fatal(err)
		}

		if sample.outcome != "wait" {
			_ = run.Get(t.Context(), nil) // the list shows the outcome
		}
	}

	// The UI does not refresh its list, and the index lags behind the workflows.
	eventually.Until(t, "the index has every run", func() bool {
		closed, closedErr := c.CountWorkflow(t.Context(), &workflowservice.CountWorkflowExecutionsRequest{Query: `ExecutionStatus != "Running"`})
		all, allErr := c.CountWorkflow(t.Context(), &workflowservice.CountWorkflowExecutionsRequest{})

		return closedErr == nil && allErr == nil && closed.GetCount() == 7 && all.GetCount() == 9
	})
}

func sampleWorkflow(ctx workflow.Context, outcome string) error {
	switch outcome {
	case "fail":
		return errors.New("the sample failed")
	case "continue":
		return workflow.NewContinueAsNewError(ctx, workflow.GetInfo(ctx).WorkflowType.Name, "")
	case "wait":
		workflow.SetCurrentDetails(ctx, "waits for approval")

		return workflow.Await(ctx, func() bool { return false })
	}

	return nil
}

// forbidOtherHosts fails the test if a page requests an HTTP URL outside origin, even if the browser blocks the request.
func (b *browser) forbidOtherHosts(origin string) {
	var (
		mu      sync.Mutex
		outside []string
	)

	err := chromedp.Listen(b.ctx, func(event any) {
		mu.Lock()
		defer mu.Unlock()

		switch e := event.(type) {
		case *network.EventRequestWillBeSent:
			if strings.HasPrefix(e.Request.URL, "http") && !strings.HasPrefix(e.Request.URL, origin+"/") {
				outside = append(outside, e.Request.URL)
			}
		case *log.EventEntryAdded:
			if strings.Contains(e.Entry.Text, "Content Security Policy") {
				outside = append(outside, e.Entry.Text)
			}
		}
	})
	if err != nil {
		b.t.Fatal(err)
	}

	b.t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()

		if len(outside) > 0 {
			b.t.Errorf("the pages requested other hosts, or violated their policy: %q", outside)
		}
	})
}

func (b *browser) awaitRows(want ...string) {
	b.t.Helper()

	eventually.Sees(b.t, fmt.Sprint("the rows ", want), time.Minute, func() (bool, string) {
		text := b.text()

		return slices.Equal(browse(b, chromedp.Evaluate[[]string](listedIDs)), want), text
	})
}

// press clicks a button of the Temporal UI as soon as it exists.
func (b *browser) press(testID string) {
	b.t.Helper()
	b.awaitScript("the button "+testID, clickScript("[data-testid="+testID+"]"))
}

// follow clicks the first link whose address contains part, as soon as it exists.
func (b *browser) follow(part string) {
	b.t.Helper()
	b.awaitScript("a link to "+part, clickScript(fmt.Sprintf("a[href*=%q]", part)))
}

// awaitScript evaluates a script until it returns true.
func (b *browser) awaitScript(what, script string) {
	b.t.Helper()

	eventually.Sees(b.t, what, time.Minute, func() (bool, string) {
		text := b.text()

		return browse(b, chromedp.Evaluate[bool](script)), text
	})
}

// clickScript returns a script that clicks an element, and reports whether it exists.
func clickScript(selector string) string {
	return fmt.Sprintf(`(element => { element?.click(); return !!element })(document.querySelector(%q))`, selector)
}
