package child

import (
	"cmp"
	"context"
	"fmt"
	"syscall"
	"time"
)

// The deadlines count consecutive failed checks instead of time, so a machine that was suspended has missed only one.
const (
	defaultCheckEvery = 10 * time.Second
	downAfterChecks   = 2
	// restartAfterChecks takes 3 minutes, as long as a server may need for its first start.
	restartAfterChecks = 18
)

// checkHealth calls Spec.Check until p exits.
func (g *Group) checkHealth(m *member, p *Process) {
	every := cmp.Or(m.spec.CheckEvery, defaultCheckEvery)
	ticks := time.Tick(every)

	for failures := 0; m.spec.Check != nil; {
		select {
		case <-p.done:
			return
		case <-ticks:
		}

		if !g.supervises() {
			continue
		}

		ctx, cancel := context.WithTimeout(context.Background(), every)
		err := m.spec.Check(ctx)
		cancel()

		failures++
		if err == nil {
			failures = 0
		}

		g.recordCheck(m, failures, err)
	}
}

func (g *Group) supervises() bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	return g.supervising && !g.stopping
}

// recordCheck stores the result of a check, and kills the child after too many consecutive failures.
func (g *Group) recordCheck(m *member, failures int, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	switch {
	case err == nil:
		m.status.Unanswered = nil
		m.hangs = 0
	case !m.process.running(), m.reset != nil: // a restart is already in progress
	// The deadline doubles after each restart that did not help, so a server that starts slowly gets enough time.
	case failures >= restartAfterChecks<<m.hangs:
		m.hangs++
		m.reset = func() (string, error) {
			return fmt.Sprintf("it failed %d health checks in a row: %v", failures, err), nil
		}

		if err := signalGroup(m.process.pid, syscall.SIGKILL); err != nil {
			g.log.Error("cannot kill a server that does not answer", "server", m.spec.Name, "error", err)
		}
	case failures >= downAfterChecks:
		m.status.Unanswered = err
	}
}
