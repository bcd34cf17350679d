package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

const (
	checkDeletionsEvery = time.Second
	checkSchedulesEvery = 5 * time.Second
	// resignalAfter is how long a workflow may take to act on a signal before it gets another.
	resignalAfter = time.Minute
)

// dueSignal is an add-on whose status may not show its current wait.
type dueSignal struct {
	addon *addons.Addon
	// details describes a wait that the status's fields do not identify, such as who froze the add-ons. The add-on gets
	// one signal for each value. If it is empty, the fields are outdated, and the signal repeats until they change.
	details string
	// retry also ends the backoff of a failure.
	retry bool
}

// waitCheck finds the add-ons that are due for a signal.
type waitCheck func(context.Context, []addons.Addon) ([]dueSignal, error)

// waits repeats the activities' checks for the add-ons that wait.
type waits struct{ *addon.Activities }

// Waits signals the add-ons whose wait for a freeze, a window, other uninstalls, a kind, a Namespace or health has
// changed, until ctx ends. A wait therefore costs no Temporal actions. It compares statuses with the facts, so an outage
// loses no signal.
func Waits(ctx context.Context, activities *addon.Activities) {
	a := waits{activities}
	signalled := cache.NewExpiring()
	repeat := func(every time.Duration, checks ...waitCheck) {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			var all addons.AddonList

			listErr := a.Previewer.Directory.Cache.List(ctx, &all, Shared)

			for _, check := range checks {
				found, err := check(ctx, all.Items)
				if err := errors.Join(listErr, err, a.signalDue(ctx, found, signalled)); err != nil {
					a.Log.DebugContext(ctx, "failed to check the waiting add-ons; retrying", slog.Any("error", err))
				}
			}
		}, every)
	}

	var running sync.WaitGroup
	running.Go(func() { repeat(checkDeletionsEvery, a.checkDeletions) })
	running.Go(func() { repeat(checkSchedulesEvery, a.checkSchedules, a.checkMissing) })
	running.Go(func() { a.watchHealth(ctx) })
	running.Wait()
}

// signalDue sends the signals that `signalled` does not have yet, and records them there.
func (a waits) signalDue(ctx context.Context, found []dueSignal, signalled *cache.Expiring) error {
	for _, due := range found {
		signal := a.Workflows.AddonChanged
		if due.retry {
			signal = a.Workflows.AddonMoved
		}

		cause := cmp.Or(due.details, due.addon.ResourceVersion)
		if last, _ := signalled.Get(due.addon.UID); last != cause {
			if err := signal(ctx, addon.Ref(due.addon)); err != nil {
				return err
			}
		} else if due.details == "" {
			continue // the entry expires, so that the signal repeats
		}

		signalled.Set(due.addon.UID, cause, resignalAfter)
	}

	return nil
}

// checkDeletions returns the add-ons whose status shows a wait for other uninstalls.
func (a waits) checkDeletions(ctx context.Context, all []addons.Addon) (due []dueSignal, err error) {
	for i := range all {
		if s := all[i].Status.Summary; s != nil && s.WaitingFor == addons.WaitingForDependents && !all[i].Released() {
			due = append(due, dueSignal{addon: &all[i]})
		}
	}
	if len(due) == 0 {
		return nil, nil
	}

	waits, err := a.Previewer.Directory.DeletionWaits(ctx, all, a.Now())
	if err != nil {
		return nil, err
	}
	for i := range due {
		due[i].details = waits[due[i].addon.Name]
	}
	return due, nil
}

// checkSchedules returns the add-ons whose status shows a freeze or a window that has ended or may have changed.
func (a waits) checkSchedules(ctx context.Context, all []addons.Addon) (due []dueSignal, err error) {
	freeze := sync.OnceValues(func() (follow.Hold, error) { return a.Freeze(ctx) })
	g := a.Gate()

	syncs := map[string]*addons.GitSync{}
	for i := range all {
		o := &all[i]
		reason := cmp.Or(o.Status.Hold, &addons.Hold{}).Reason
		scheduled := reason == addons.HoldFreeze || reason == addons.HoldWindow

		if !scheduled || o.Released() || unreadable.Is(o) {
			continue
		}
		hold, err := freeze()
		name := o.Labels[addons.LabelGitSync]
		if _, read := syncs[name]; !read && err == nil {
			syncs[name], err = g.GitSync(ctx, o)
		}
		if err != nil {
			return due, fmt.Errorf("check the hold of Addon %s: %w", o.Name, err)
		}
		if hold.Reason == "" {
			hold = g.Window(o, syncs[name])
		}

		now := addon.WireHold(hold)
		shown := addon.FromHold(o.Status.Hold)

		switch {
		case now.Reason != shown.Reason || now.Until != shown.Until:
			due = append(due, dueSignal{addon: o})
		case now.Until == 0: // a freeze, or a window that never opens
			due = append(due, dueSignal{addon: o, details: now.Message})
		}
	}
	return due, nil
}
