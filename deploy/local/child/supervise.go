package child

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	// stableAfter is how long a child must run for its backoff to be reset.
	stableAfter = 10 * time.Second
	// logCheckEvery is the interval between checks of a running child's log.
	logCheckEvery = 5 * time.Second
)

// restartBackoff delays the restarts of a child.
var restartBackoff = wait.Backoff{Duration: 250 * time.Millisecond, Factor: 2, Cap: 30 * time.Second, Steps: math.MaxInt}

// Status is the state of a child.
type Status struct {
	// Name of the child.
	Name string
	// Up is false while the child waits for a restart, keeps exiting soon after its start, or does not answer.
	Up bool
	// Unanswered is the latest error of Spec.Check, while that keeps failing.
	Unanswered error
	// Restarts counts the child's exits.
	Restarts int
	// LastExit describes the most recent exit, which happened at ExitedAt.
	LastExit string
	ExitedAt time.Time
	// LogFile is the path of the child's output.
	LogFile string
}

// member is a child across its restarts. Group.mu guards the fields after spec.
type member struct {
	spec    Spec
	process *Process
	status  Status
	// backoff has taken one step for each restart since the child was last stable.
	backoff wait.Backoff
	// reset is the pending call of Group.Reset.
	reset func() (string, error)
	// hangs counts the restarts for failed checks since the child last answered.
	hangs int
}

// Supervise makes the group restart a child that exits, with a backoff, instead of failing. Call it once the
// children are ready, so that a child that cannot start is still reported through Done. The group also still fails
// if a child exits after its executable was replaced, because only the caller can upgrade its data safely.
func (g *Group) Supervise(log *slog.Logger) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.supervising, g.log = true, log
}

// Statuses returns the state of each child, sorted by name.
func (g *Group) Statuses() []Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []Status
	for _, m := range g.children {
		s := m.status
		restartedTwice := m.backoff.Duration > 2*restartBackoff.Duration
		crashLooping := restartedTwice && time.Since(m.process.started) < stableAfter
		s.Name = m.spec.Name
		s.LogFile = m.process.logFile
		s.Up = m.process.running() && !crashLooping && s.Unanswered == nil
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b Status) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Reset kills the named child, calls repair as it would Spec.Repair, and starts the child again. It does not wait for
// that start, and ignores a name that is not in the group.
func (g *Group) Reset(name string, repair func() (string, error)) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.children {
		if m.spec.Name == name {
			m.reset = repair
			if m.process.running() {
				return signalGroup(m.process.pid, syscall.SIGKILL)
			}
		}
	}
	return nil
}

// observe restarts a child whenever it exits, until the group stops or fails.
func (g *Group) observe(m *member, p *Process) {
	for p != nil {
		var checks sync.WaitGroup
		checks.Go(func() { g.checkHealth(m, p) })
		monitor(m.spec, p)
		checks.Wait()

		_ = os.Remove(p.recordFile) // failure is harmless: the stack's next start ignores records of dead processes
		if !g.handleExit(m, p) {
			return
		}
		p = g.relaunch(m)
	}
}

// monitor waits for p to exit. Meanwhile it bounds p's log, and kills p if p is too old or its data is damaged.
func monitor(spec Spec, p *Process) {
	tick := time.NewTicker(logCheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-p.done:
			return
		case <-tick.C:
		}
		if spec.damaged(p.logFile) || spec.expired(p.started) {
			_ = p.kill() // the next tick retries
			continue
		}
		trimLog(p.logFile)
	}
}

// handleExit records the exit of p, and reports whether to restart the child. It fails the group if the exit is
// unexpected and a restart is not allowed.
func (g *Group) handleExit(m *member, p *Process) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopping || g.err != nil {
		return false
	}
	exit := p.Exit()
	reason := exit.status()
	switch {
	case m.reset != nil: // tryLaunch replaces the reason
	case m.spec.expired(p.started):
		reason = "it reached its maximum age, or the clock was changed"
	case m.spec.damaged(p.logFile):
		var err error
		if reason, err = m.spec.Repair(); err != nil {
			g.fail(errors.Join(exit, err))
			return false
		}
		g.log.Warn("restarting a server", "server", p.name, "reason", reason)
	case g.supervising:
		g.log.Warn("restarting a server", "server", p.name, "error", exit)
	default:
		g.fail(exit)
		return false
	}
	if time.Since(p.started) >= stableAfter {
		m.backoff = restartBackoff
	}

	m.status.Unanswered = nil
	m.status.Restarts++
	m.status.LastExit, m.status.ExitedAt = reason, time.Now()
	return true
}

// relaunch starts a child again after its backoff. It retries while that fails, as it does on a full disk, and
// returns nil if the group stops first.
func (g *Group) relaunch(m *member) *Process {
	for {
		g.mu.Lock()
		due := time.After(m.backoff.Step())
		g.mu.Unlock()
		select {
		case <-g.stopped:
			return nil
		case <-due:
		}
		if p := g.tryLaunch(m); p != nil {
			return p
		}
	}
}

func (g *Group) tryLaunch(m *member) *Process {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopping || g.err != nil {
		return nil
	}
	if m.process.replaced() {
		g.fail(fmt.Errorf("the executable of %s was replaced; start Fairlead again to use it", m.spec.Name))
		return nil
	}
	if m.reset != nil {
		reason, err := m.reset()
		if err != nil {
			g.fail(err)
			return nil
		}
		g.log.Warn("restarting a server", "server", m.spec.Name, "reason", reason)
		m.reset = nil
		m.status.LastExit = reason
	}
	p, err := g.launch(m.spec)
	if err != nil {
		g.log.Error("cannot restart a server; retrying", "server", m.spec.Name, "error", err)
		m.status.LastExit = err.Error()
		return nil
	}
	m.process = p
	return p
}

// fail must be called at most once, with g.mu held.
func (g *Group) fail(err error) {
	g.err = err
	close(g.failed)
}
