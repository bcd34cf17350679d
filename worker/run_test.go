package worker

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	sdkworker "go.temporal.io/sdk/worker"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/conn"
)

// options returns the options of a worker that has no providers and connects to Temporal at address.
func options(t *testing.T, address string, log *bytes.Buffer) Options {
	t.Helper()
	c, err := conn.Lazy(conn.Options{Address: address, Namespace: "n", Log: localtest.Quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return Options{
		Temporal: c, Kubernetes: fake.NewClientBuilder().Build(), Log: slog.New(slog.NewTextHandler(log, nil)),
		Providers: registry(t, filepath.Join(t.TempDir(), "providers.yaml"), "providers: []"),
	}
}

func TestRunReturnsFatalWorkerError(t *testing.T) {
	gone := errors.New("the namespace is gone")
	// Simulate the SDK, which reports a fatal error after two minutes of refused polls.
	refused := func(ctx context.Context, o Options) error {
		workerOptions(o, "fairlead").OnFatalError(gone)
		<-ctx.Done()
		return nil
	}
	err := run(t.Context(), options(t, "127.0.0.1:1", &bytes.Buffer{}), refused)
	if !errors.Is(err, errFatal) || !errors.Is(err, gone) || !strings.Contains(err.Error(), ": fairlead: ") {
		t.Errorf("run returned %v", err)
	}
}

func TestRunRetriesWhileTemporalIsUnavailable(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	o := options(t, "127.0.0.1:1", &log)
	o.Log = slog.New(slog.NewTextHandler(&triggerWriter{buffer: &log, match: "; retrying", callback: cancel}, nil))
	if err := Run(ctx, o); err != nil {
		t.Errorf("run returned %v", err)
	}
	if !strings.Contains(log.String(), "cannot start the Temporal worker") {
		t.Errorf("the log is\n%s", &log)
	}
}

// triggerWriter is a writer that calls callback whenever the written data contains match.
type triggerWriter struct {
	buffer   *bytes.Buffer
	match    string
	callback func()
}

func (w *triggerWriter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(w.match)) {
		w.callback()
	}
	return w.buffer.Write(p)
}

// slowWorker is a worker whose Stop blocks until release is closed.
type slowWorker struct {
	sdkworker.Worker
	stopping chan struct{}
	release  chan struct{}
}

func (s *slowWorker) Stop() { close(s.stopping); <-s.release }

func TestWorkersStopAtTheSameTime(t *testing.T) {
	release := make(chan struct{})
	left, stays := &slowWorker{stopping: make(chan struct{}), release: release}, &slowWorker{stopping: make(chan struct{}), release: release}
	q := queues{options: options(t, "127.0.0.1:1", &bytes.Buffer{}), running: map[string]queue{"left": {worker: left}}}
	q.reconcile() // must not wait for the removed provider's worker to stop
	q.running["stays"] = queue{worker: stays}
	var stopped sync.WaitGroup
	stopped.Go(func() { q.stopAll(time.Minute) })
	<-left.stopping
	<-stays.stopping
	close(release)
	stopped.Wait()
}

func TestShutdownTimesOutOnStuckWorker(t *testing.T) {
	stuck := &slowWorker{stopping: make(chan struct{}), release: make(chan struct{})}
	defer close(stuck.release)
	var log bytes.Buffer
	q := queues{options: options(t, "127.0.0.1:1", &log), running: map[string]queue{"stuck": {worker: stuck}}}
	q.stopAll(time.Millisecond)
	<-stuck.stopping
	if !strings.Contains(log.String(), "activities are still running at shutdown") {
		t.Errorf("the log is\n%s", &log)
	}
}
