package addon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/wire"
)

const (
	// CheckTimeout bounds the check of one add-on, so that it cannot use up the whole sweep's time.
	CheckTimeout = 2 * time.Minute
	// maxProblemBytes bounds the error message in a sweep's result, in bytes.
	maxProblemBytes = 500
)

// Workflows signals and queries the workflows of Addons.
type Workflows interface {
	// AddonChanged signals the workflow, and starts it if it is not running.
	AddonChanged(ctx context.Context, ref wire.AddonRef) error
	// AddonMoved signals that the add-on's source or values changed, so that a failed add-on retries at once.
	AddonMoved(ctx context.Context, ref wire.AddonRef) error
	// AddonRunning reports whether the workflow is running. Unlike ListAddonsRunning, it is never stale.
	AddonRunning(ctx context.Context, ref wire.AddonRef) (bool, error)
	// ListAddonsRunning returns the IDs of the running workflows. The result may be stale.
	ListAddonsRunning(ctx context.Context) (map[string]bool, error)
}

// Previewer renders and plans one add-on without writing anything.
type Previewer interface {
	Preview(ctx context.Context, a *addons.Addon) (*preview.Preview, error)
}

// Sweep holds the periodic activity that detects what watches miss: changed sources, drift, health changes, and
// Addons without a workflow. It only signals; the add-on's workflow then reconciles and decides what to do.
type Sweep struct {
	// Client reads the Addons. It may be a cache.
	Client    client.Reader
	Previewer Previewer
	Workflows Workflows
	// EnsureKey recreates the Secret named storage.KeySecret if it was deleted. That Secret holds the key that
	// verifies the stored renders, plans and inventories of all add-ons. Without the key, they become invalid.
	EnsureKey func(context.Context) error
	// CheckDrift, if set, is called for an add-on that cannot be rendered or planned, or whose plan waits, so that
	// its objects are still compared with its stored render.
	CheckDrift func(addon string)
	// Unchanged, if set, renders each add-on first. The sweep then skips the dry runs and health checks of one that
	// matched its status before, if its Addon, its render and the versions of its objects are unchanged.
	Unchanged *preview.Previewer
	// Parallel is how many add-ons are checked concurrently.
	Parallel int
	Log      *slog.Logger

	once sync.Once
	// matched holds the fingerprints of the add-ons that matched their status, by UID.
	matched *cache.Expiring
}

// SweepAddons checks every add-on once. A failed check does not stop the others, and is reported in the
// result's Problem.
func (s *Sweep) SweepAddons(ctx context.Context) (wire.AddonSweepResult, error) {
	_, stop := startHeartbeat(ctx)
	defer stop()
	var all addons.AddonList
	if err := s.Client.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return wire.AddonSweepResult{}, fmt.Errorf("list Addons: %w", err)
	}
	running, err := s.Workflows.ListAddonsRunning(ctx)
	if err != nil {
		return wire.AddonSweepResult{}, err
	}
	var t tally
	t.count(false, false, s.EnsureKey(ctx))
	s.once.Do(func() { s.matched = cache.NewExpiring() })

	fingerprintOf := s.newFingerprinter(ctx)
	var group errgroup.Group
	group.SetLimit(s.Parallel)
	for i := range all.Items {
		a := &all.Items[i]
		if a.Released() {
			continue // the Addon is being deleted and Fairlead's finalizer is gone, so it needs no workflow
		}
		group.Go(func() error {
			t.count(s.visit(ctx, a, running[wire.AddonID(Ref(a))], fingerprintOf))
			return nil
		})
	}
	_ = group.Wait() // errors are collected in t
	result := t.result
	result.Addons = len(all.Items)
	if err := t.problem(); err != nil && ctx.Err() == nil {
		result.Problem = text.Head(conn.Scrub(err.Error()), maxProblemBytes, "")
		s.Log.Warn("add-on sweep had errors; the next sweep retries", "error", err)
	}
	return result, ctx.Err()
}

// Ref identifies an Addon to its workflow.
func Ref(a *addons.Addon) wire.AddonRef { return wire.AddonRef{Name: a.Name, UID: string(a.UID)} }

// visit starts the Addon's workflow if it is not running. Otherwise it checks the add-on, and signals the workflow
// if necessary. `listed` is true if ListAddonsRunning returned the workflow. That list may be stale.
func (s *Sweep) visit(ctx context.Context, a *addons.Addon, listed bool, fingerprintOf fingerprinter) (started, woken bool, err error) {
	if !listed {
		running, err := s.Workflows.AddonRunning(ctx, Ref(a))
		if err != nil {
			return false, false, err
		}
		if !running {
			if err := s.Workflows.AddonChanged(ctx, Ref(a)); err != nil {
				return false, false, err
			}
			s.Log.Info("started the missing workflow of an Addon", "addon", a.Name)
			return true, false, nil
		}
	}
	if !sweepable(a) {
		return false, false, nil
	}
	inputs := fingerprintOf(ctx, a)
	if s.matchedBefore(a, inputs) {
		return false, false, nil
	}
	observed, checkErr := s.check(ctx, a)
	if ctx.Err() != nil {
		return false, false, checkErr
	}
	signal, problem := s.signalFor(a, observed, checkErr)
	if signal == nil {
		s.recordMatch(a, inputs)
		return false, false, nil
	}

	if err := signal(ctx, Ref(a)); err != nil {
		return false, false, errors.Join(problem, err)
	}
	return false, true, problem
}

// signalFor decides what to do with the result of an add-on's check. It returns the function that signals the
// add-on's workflow, or nil if no signal is needed. It also returns the error to include in the sweep's result.
func (s *Sweep) signalFor(a *addons.Addon, observed *preview.Preview, checkErr error) (signal func(context.Context, wire.AddonRef) error, problem error) {
	if showsSync(a) {
		if sourceMoved(a.Status.Sync, observed, checkErr) {
			return s.Workflows.AddonChanged, nil
		}

		return nil, nil
	}

	if a.Status.Phase != addons.PhaseError || a.Status.FailedTests() {
		if checkErr == nil && !Differs(a, observed) {
			return nil, nil
		}
		return s.Workflows.AddonChanged, checkErr
	}
	switch { // checkErr is not returned, because the status already reports an error
	case checkErr == nil && mayRecover(a, observed):
		return s.Workflows.AddonMoved, nil
	case a.Status.NextTry == nil:
		// No retry is scheduled, as happens when the error is a dependency cycle. Breaking a cycle does not signal
		// every add-on that was in it, so the sweep must signal them.
		return s.Workflows.AddonChanged, nil
	}
	return nil, nil
}

func (s *Sweep) check(ctx context.Context, a *addons.Addon) (*preview.Preview, error) {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()

	observed, err := s.Previewer.Preview(ctx, a.DeepCopy()) // copy the Addon, because it may be shared with the cache
	if s.CheckDrift != nil && (err != nil || planWaits(a) && HealsAutomatically(a)) {
		s.CheckDrift(a.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("check add-on %s: %w", a.Name, err)
	}
	return observed, nil
}

// tally accumulates the result of a sweep. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	result wire.AddonSweepResult
	first  error
	failed int
}

func (t *tally) count(started, woken bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if started {
		t.result.Started++
	}
	if woken {
		t.result.Woken++
	}
	if err != nil {
		t.failed++
		if t.first == nil {
			t.first = err
		}
	}
}

// problem returns the first error, with the count if there were several.
func (t *tally) problem() error {
	if t.failed > 1 {
		return fmt.Errorf("%d errors; first: %w", t.failed, t.first)
	}
	return t.first
}
