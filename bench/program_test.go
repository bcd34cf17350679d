package bench

import (
	"context"
	"testing"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
)

func fairlead(tb testing.TB) string { return localtest.Fairlead(tb) }

// running is a child process started by a benchmark.
type running struct {
	*child.Process
	group *child.Group
}

// start runs command as a child process, and stops it when the benchmark ends.
func (w *world) start(name string, command []string) *running {
	w.tb.Helper()
	group, err := child.NewGroup(w.tb.TempDir())
	w.must("start "+name, err)
	p, err := group.Start(child.Spec{Name: name, Command: command})
	w.must("start "+name, err)
	r := &running{Process: p, group: group}
	w.tb.Cleanup(func() {
		if err := r.stop(); err != nil {
			w.tb.Errorf("stop %s: %v", name, err)
		}
	})
	return r
}

// stop terminates the process and waits for it to exit.
func (r *running) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	return r.group.Stop(ctx)
}
