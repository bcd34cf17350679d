package runs_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"google.golang.org/grpc"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/runs"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// world has a worker whose workflow type Panics fails its tasks until `fixed` is set.
type world struct {
	runs.StallDetector

	t     *testing.T
	fixed atomic.Bool
}

func newWorld(t *testing.T) *world {
	t.Parallel()

	address, namespace := localtest.Temporal(t)
	w := &world{t: t, StallDetector: runs.StallDetector{
		Suspects: &runs.StallSuspects{}, Namespace: namespace, Kubernetes: fake.NewClientBuilder().Build(), Record: client.ObjectKey{Name: "record"},
	}}
	w.Temporal = localtest.DialTemporal(t, address, namespace, func(o *temporalclient.Options) {
		o.ConnectionOptions.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(w.Suspects.Intercept)}
	})

	running := worker.New(w.Temporal, "served", worker.Options{})
	running.RegisterWorkflowWithOptions(func(ctx workflow.Context) error {
		if !w.fixed.Load() {
			panic("no https://user:secret@host")
		}

		return workflow.Sleep(ctx, time.Hour)
	}, workflow.RegisterOptions{Name: "Panics"})
	w.must(running.Start())
	t.Cleanup(running.Stop)

	return w
}

func (w *world) must(err error) {
	w.t.Helper()

	if err != nil {
		w.t.Fatal(err)
	}
}

// signal starts the workflow if necessary.
func (w *world) signal(id, workflowType, queue string) {
	options := temporalclient.StartWorkflowOptions{TaskQueue: queue, WorkflowTaskTimeout: time.Second}
	_, err := w.Temporal.SignalWithStartWorkflow(w.t.Context(), id, "changed", nil, options, workflowType)
	w.must(err)
}

// check returns the causes by workflow ID.
func (w *world) check() map[string]string {
	w.must(w.Check(w.t.Context()))

	workflows, _, err := runs.ReadStalled(w.t.Context(), w.Kubernetes, w.Record)
	w.must(err)

	causes := map[string]string{}
	for id, found := range workflows {
		causes[id] = found.Cause
	}

	return causes
}

func TestAWorkflowIsRecordedWhileItsTaskFails(t *testing.T) {
	w := newWorld(t)
	w.signal("queued", "Panics", "unserved")

	want := map[string]string{"unknown": "unable to find workflow type", "signaled": "no https://***@host"}

	// Frequent signals keep the number of the attempt low.
	eventually.Sees(t, "the failing workflows are recorded", time.Minute, func() (bool, string) {
		w.signal("unknown", "Unknown", "served")
		w.signal("signaled", "Panics", "served")
		got := w.check()

		return maps.EqualFunc(got, want, strings.Contains), fmt.Sprint(got)
	})

	// A restarted worker that cannot reach Temporal retains the record. The fake Kubernetes client ignores the context.
	w.Suspects = &runs.StallSuspects{}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()

	if err := w.Check(canceled); err == nil || len(w.check()) != len(want) {
		t.Errorf("after an outage, error = %v and record = %v; want an error and %v", err, w.check(), want)
	}

	w.WillRestart = func(id string) bool { return id == "signaled" }
	if got := w.check(); len(got) != 1 || got["unknown"] == "" {
		t.Errorf("record = %v, want only the workflow that is not about to be restarted", got)
	}

	w.fixed.Store(true)
	w.must(w.Temporal.TerminateWorkflow(t.Context(), "unknown", "", "test"))
	eventually.Until(t, "the record is empty", func() bool { return len(w.check()) == 0 })
}

func TestAStalledFleetHidesNoOtherKind(t *testing.T) {
	w := newWorld(t)

	for i := range runs.MaxStalledPerKind + 2 {
		w.signal(fmt.Sprint("proxy/", i), "Panics", "served")
	}

	eventually.Until(t, "the proxies are recorded", func() bool { return len(w.check()) >= runs.MaxStalledPerKind })
	w.signal("addon/a", "Panics", "served")
	eventually.Until(t, "the add-on is recorded", func() bool { return w.check()["addon/a"] != "" })

	if got, want := len(w.check()), runs.MaxStalledPerKind+1; got != want {
		t.Errorf("%d workflows are recorded, want %d", got, want)
	}
}
