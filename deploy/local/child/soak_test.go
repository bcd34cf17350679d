//go:build soak

package child_test

import (
	"fmt"
	"testing"
	"time"
)

func TestSoakFailedGroupStopsQuickly(t *testing.T) {
	dir := t.TempDir()
	g := newGroup(t, dir)
	for i := range 6 { // stopping these in sequence would take 12 s, and the default grace period 20 s
		name := fmt.Sprint("stubborn-", i)
		start(t, g, shell(name, ignoreSIGTERM))
		waitForLog(t, dir, name, "deaf")
	}
	start(t, g, shell("frail", "exit 3"))
	wait(t, g.Done())
	began := time.Now()
	if err := g.Stop(t.Context()); err != nil {
		t.Errorf("Stop returned %v, want no error in addition to the group's failure", err)
	}
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("Stop took %s", took)
	}
}
