package app

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/pflag"
	temporalclient "go.temporal.io/sdk/client"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon"
)

// withoutField removes a field from the API server's OpenAPI documents, as if the installed CRD lacked it.
type withoutField struct {
	next  http.RoundTripper
	field *atomic.Pointer[string]
}

func (w withoutField) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(r)

	field := w.field.Load()
	if err != nil || field == nil || !strings.HasPrefix(r.URL.Path, "/openapi/") {
		return response, err
	}

	body, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte(`"`+*field+`":`), []byte(`"other":`))))

	return response, err
}

func TestTheWorkerWaitsForCRDsThatAreTooOld(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)

	var lacks atomic.Pointer[string]

	// The account has no role.
	account := asAccount(t, live, config, localtest.Namespace(t, live, "crds"), "worker")
	account.Wrap(func(next http.RoundTripper) http.RoundTripper { return withoutField{next, &lacks} })
	check := &crdCheck{config: account, log: localtest.Quiet()}

	for _, field := range []string{"releaseHealth", "pins"} {
		lacks.Store(&field)

		// The API server publishes a schema shortly after its CRD is created.
		eventually.Within(t, "a CRD without "+field+" is too old", time.Minute, func() bool {
			tooOld, err := check.read(t.Context())

			return tooOld && err == nil
		})
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	started := make(chan bool, 1)

	go func() { started <- check.await(ctx) }()

	eventually.Within(t, "the worker says what to do", time.Minute, func() bool { return strings.Contains(check.warning(), "-f deploy/crds") })

	if len(started) > 0 || check.ready(nil) == nil {
		t.Error("the worker has started or is ready, want it to wait")
	}

	lacks.Store(nil)

	if !<-started || check.ready(nil) != nil {
		t.Errorf("the worker still waits with the current CRDs: %s", check.warning())
	}
}

// The previous worker continues while the new one waits, and could not execute a restarted run.
func TestAWorkerThatWaitsForCRDsRestartsNoWorkflow(t *testing.T) {
	config := localtest.ControlPlane(t)
	address, namespace := localtest.Temporal(t)
	temporal := localtest.DialTemporal(t, address, namespace)
	old := parkOldRun(t, temporal)

	flags := pflag.NewFlagSet("worker", pflag.ContinueOnError)
	c := Worker(flags)

	err := flags.Parse([]string{
		"--only", "addons", "--temporal-address", address, "--temporal-namespace", namespace, "--cache-dir", t.TempDir(),
		"--system-namespace", localtest.Namespace(t, localtest.Client(t, config), "system"),
	})
	if err != nil {
		t.Fatal(err)
	}

	var (
		lacks  atomic.Pointer[string]
		checks atomic.Int32
	)

	lacks.Store(new("pins"))

	s := c.settings
	s.rest = rest.CopyConfig(config)
	s.rest.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return countingChecks{withoutField{next, &lacks}, &checks}
	})

	eventually.Within(t, "the CRDs are too old", time.Minute, func() bool {
		tooOld, err := (&crdCheck{config: s.rest}).read(t.Context())

		return tooOld && err == nil
	})
	checks.Store(0)

	disconnect, err := c.connections.open(t.Context(), &s, c.connect)
	if err != nil {
		t.Fatal(err)
	}

	var running sync.WaitGroup

	t.Cleanup(disconnect)
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := run(t.Context(), s, c.add); err != nil {
			t.Error(err)
		}
	})

	eventually.Within(t, "the worker has checked the CRDs three times", time.Minute, func() bool { return checks.Load() >= 3 })
	old.AwaitUpgrade(t, temporal, false)

	lacks.Store(nil)
	old.AwaitEnd(t, temporal, true)
}

// countingChecks counts the requests for the OpenAPI document of add-ons.
type countingChecks struct {
	next  http.RoundTripper
	count *atomic.Int32
}

func (c countingChecks) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.Path, "/openapi/v3/apis/rendimiento.ai/") {
		c.count.Add(1)
	}

	return c.next.RoundTrip(r)
}

// parkOldRun starts an Addon's workflow with a plan version that is no longer supported, and waits until it is listed.
func parkOldRun(t *testing.T, temporal temporalclient.Client) compat.Run {
	t.Helper()

	w := sdkworker.New(temporal, wire.QueueAddons, sdkworker.Options{})
	w.RegisterWorkflowWithOptions(func(ctx workflow.Context, _ addon.Input) error {
		return workflow.Await(ctx, func() bool { return false })
	}, workflow.RegisterOptions{Name: wire.WorkflowAddon})

	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	defer w.Stop()

	ref := wire.AddonRef{Name: "old", UID: "uid"}
	id := wire.AddonID(ref)
	options := temporalclient.StartWorkflowOptions{ID: id, TaskQueue: wire.QueueAddons}

	if _, err := temporal.ExecuteWorkflow(t.Context(), options, wire.WorkflowAddon, addon.Input{Addon: ref, Version: addon.Oldest - 1}); err != nil {
		t.Fatal(err)
	}

	compat.AwaitParked(t, temporal, id)
	eventually.Within(t, "the run is listed", time.Minute, func() bool {
		listed, _ := (&starter.Signaller{Temporal: temporal}).ListAddonsRunning(t.Context())

		return listed[id]
	})

	return compat.Track(t, temporal, id)
}
