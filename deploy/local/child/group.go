// Package child supervises the server processes of the local stack, and stops them when
// their parent exits.
package child

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// Group is a set of child processes. The group fails if any of them exits unexpectedly, unless it is supervised.
type Group struct {
	runDir  string
	logDir  string
	failed  chan struct{}
	stopped chan struct{}
	watch   sync.WaitGroup

	mu          sync.Mutex
	children    []*member // in start order
	supervising bool
	log         *slog.Logger
	stopping    bool
	err         error
}

// NewGroup returns an empty group. It stores the children's logs in dir/log, and a record of each child's PID in
// dir/run.
func NewGroup(dir string) (*Group, error) {
	g := &Group{
		runDir:  filepath.Join(dir, "run"),
		logDir:  filepath.Join(dir, "log"),
		failed:  make(chan struct{}),
		stopped: make(chan struct{}),
		log:     slog.Default(),
	}
	for _, d := range []string{g.runDir, g.logDir} {
		if err := os.MkdirAll(d, 0o750); err != nil {
			return nil, fmt.Errorf("create directory for child processes: %w", err)
		}
	}
	return g, nil
}

// Start runs a child. The group fails if the child exits before Stop or Supervise is called.
func (g *Group) Start(spec Spec) (*Process, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopping {
		return nil, fmt.Errorf("start %s: the stack is stopping", spec.Name)
	}
	p, err := g.launch(spec)
	if err != nil {
		return nil, err
	}
	m := &member{spec: spec, process: p, backoff: restartBackoff}
	g.children = append(g.children, m)
	g.watch.Go(func() { g.observe(m, p) })
	return p, nil
}

// Done returns a channel that is closed when a child exits unexpectedly.
func (g *Group) Done() <-chan struct{} { return g.failed }

// Err reports which child exited and why. It returns nil until Done is closed.
func (g *Group) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

// Stop stops the children one at a time in reverse start order, or concurrently if one of them is down. When
// ctx is done, the remaining children are killed. All children have exited when Stop returns.
func (g *Group) Stop(ctx context.Context) error {
	g.mu.Lock()
	if !g.stopping {
		close(g.stopped)
	}
	g.stopping = true
	failed := g.err != nil
	var children []*Process
	for _, m := range g.children {
		children = append(children, m.process)
		failed = failed || !m.process.running()
	}
	g.mu.Unlock()

	defer g.watch.Wait()
	if failed {
		return stopFailed(ctx, children)
	}
	var errs []error
	for _, p := range slices.Backward(children) {
		errs = append(errs, p.stop(ctx, p.grace))
	}
	return errors.Join(errs...)
}

// stopFailed stops the remaining children of a failed group concurrently. A child may hang while it waits for the
// child that failed, so having to kill it is not an error.
func stopFailed(ctx context.Context, children []*Process) error {
	errs := make([]error, len(children))
	var stops sync.WaitGroup
	for i, p := range children {
		stops.Go(func() {
			if err := p.stop(ctx, min(p.grace, failedGrace)); !errors.Is(err, errKilled) {
				errs[i] = err
			}
		})
	}
	stops.Wait()
	return errors.Join(errs...)
}
