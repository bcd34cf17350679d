package addon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/look"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/wire"
)

const (
	// lookTimeout bounds the look at one add-on, so that one does not take the time of all.
	lookTimeout = 2 * time.Minute
	// maxProblem bounds the text in a result, in bytes.
	maxProblem = 500
)

// Workflows are those of the Addons.
type Workflows interface {
	// AddonChanged wakes the workflow, and starts it if it does not run.
	AddonChanged(ctx context.Context, ref wire.AddonRef) error
	// AddonMoved has the workflow try again what its source failed.
	AddonMoved(ctx context.Context, ref wire.AddonRef) error
	// AddonRunning asks the workflow itself.
	AddonRunning(ctx context.Context, ref wire.AddonRef) (bool, error)
	// ListAddonsRunning has the ids of all that run, and may be behind.
	ListAddonsRunning(ctx context.Context) (map[string]bool, error)
}

// Looker looks at one add-on and changes nothing.
type Looker interface {
	Look(ctx context.Context, a *addons.Addon) (*look.Look, error)
}

// Sweep has the activity that finds what no event tells of: sources that moved, objects that
// somebody changed, health, and Addons without a workflow. It wakes; what is to be done is
// decided by the workflow of the add-on, which looks for itself.
type Sweep struct {
	// Client has the Addons; it may be a cache.
	Client    client.Reader
	Look      Looker
	Workflows Workflows
	// KeepKey puts back the key that sets are stored with, if somebody has deleted it.
	KeepKey func(context.Context) error
	// CheckDrift, if set, is called for add-ons whose source cannot be rendered, so that they
	// are still compared with their stored render.
	CheckDrift func(addon string)
	// Parallel is how many add-ons are looked at at the same time.
	Parallel int
	Log      *slog.Logger
}

// SweepAddons looks at all add-ons once. One that cannot be looked at keeps no other from it:
// it is a problem of the result.
func (s *Sweep) SweepAddons(ctx context.Context) (wire.AddonSweepResult, error) {
	_, stop := pulse(ctx)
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
	t.count(false, false, s.KeepKey(ctx))
	var group errgroup.Group
	group.SetLimit(s.Parallel)
	for i := range all.Items {
		a := &all.Items[i]
		if a.Released() {
			continue // others hold it back; our part is done
		}
		group.Go(func() error {
			t.count(s.visit(ctx, a, running[wire.AddonID(addonRef(a))]))
			return nil
		})
	}
	_ = group.Wait() // no visit returns an error
	result := t.result
	result.Addons = len(all.Items)
	if err := t.problem(); err != nil && ctx.Err() == nil {
		result.Problem = text.Head(conn.Scrub(err.Error()), maxProblem, "")
		s.Log.Warn("a sweep of the add-ons had problems; the next one tries again", "error", err)
	}
	return result, ctx.Err()
}

func addonRef(a *addons.Addon) wire.AddonRef { return wire.AddonRef{Name: a.Name, UID: string(a.UID)} }

// visit wakes the workflow of a if there is a reason to. listed says whether it runs, by a
// list that may be behind.
func (s *Sweep) visit(ctx context.Context, a *addons.Addon, listed bool) (started, woken bool, err error) {
	if !listed {
		running, err := s.Workflows.AddonRunning(ctx, addonRef(a))
		if err != nil {
			return false, false, err
		}
		if !running {
			if err := s.Workflows.AddonChanged(ctx, addonRef(a)); err != nil {
				return false, false, err
			}
			s.Log.Info("an Addon had no workflow: started one", "addon", a.Name)
			return true, false, nil
		}
	}
	if !swept(a) {
		return false, false, nil
	}
	seen, unseen := s.look(ctx, a)
	if ctx.Err() != nil {
		return false, false, unseen
	}
	tell, problem := s.news(a, seen, unseen)
	if tell == nil {
		return false, false, nil
	}
	if err := tell(ctx, addonRef(a)); err != nil {
		return false, false, errors.Join(problem, err)
	}
	return false, true, problem
}

// news is how the workflow of a is told what a look has seen, or why it could not: nil if there
// is nothing to tell.
func (s *Sweep) news(a *addons.Addon, seen *look.Look, unseen error) (tell func(context.Context, wire.AddonRef) error, problem error) {
	if a.Status.Phase != addons.PhaseError {
		if unseen == nil && !differs(a, seen) {
			return nil, nil
		}
		return s.Workflows.AddonChanged, unseen
	}
	switch { // its status says already why it cannot be looked at
	case unseen == nil && mended(a, seen):
		return s.Workflows.AddonMoved, nil
	case a.Status.NextTry == nil: // it depends on itself: whatever ends that wakes its neighbours alone
		return s.Workflows.AddonChanged, nil
	}
	return nil, nil
}

func (s *Sweep) look(ctx context.Context, a *addons.Addon) (*look.Look, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	seen, err := s.Look.Look(ctx, a.DeepCopy()) // a may be the cache's own
	if err != nil {
		if s.CheckDrift != nil {
			s.CheckDrift(a.Name)
		}
		return nil, fmt.Errorf("check add-on %s: %w", a.Name, err)
	}
	return seen, nil
}

// tally counts what became of the add-ons.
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

// problem is the first error, and how many there were.
func (t *tally) problem() error {
	if t.failed > 1 {
		return fmt.Errorf("%d problems, the first: %w", t.failed, t.first)
	}
	return t.first
}
