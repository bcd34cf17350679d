//go:build soak

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.temporal.io/sdk/worker"
)

func TestSoakStopsGracefullyWhileAWorkerPolls(t *testing.T) {
	s := start(t)
	w := worker.New(s.dial(t, "default"), "queue", worker.Options{})
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	began := time.Now()
	s.interrupt(t)
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("server took %s to stop", took)
	}
	if _, err := os.Stat(s.readyFile); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("ready file of a stopped server: %v, want it gone", err)
	}
}

func TestSoakStopsGracefullyDuringStartup(t *testing.T) {
	for _, work := range []time.Duration{50, 150, 300, 600} {
		t.Run(fmt.Sprint(work*time.Millisecond), func(t *testing.T) {
			s := launch(t, "--db-filename="+filepath.Join(t.TempDir(), "temporal.db"))
			// CPU time measures startup progress regardless of other load.
			eventually(t, "server has used the CPU time", func() bool { return s.cpuTime(t) >= work*time.Millisecond })
			s.interrupt(t)
		})
	}
}
