package addon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/internal/gate"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	checkDeletionsEvery = time.Second
	checkSchedulesEvery = 5 * time.Second
	// resignalAfter is how long a workflow may take to act on a signal before it gets another.
	resignalAfter = time.Minute
)

// WatchWaits signals the add-ons whose wait for a freeze, a window or other uninstalls has changed, until ctx ends.
// A wait therefore costs no Temporal actions. It compares statuses with the facts, so an outage loses no signal.
func (a *Activities) WatchWaits(ctx context.Context) {
	signalled := cache.NewExpiring()
	watch := func(every time.Duration, outdated func(context.Context, []addons.Addon) ([]*addons.Addon, error)) {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			var all addons.AddonList
			listErr := a.Look.Neighbours.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy)
			found, err := outdated(ctx, all.Items)
			for _, o := range found {
				key := o.Name + "@" + o.ResourceVersion
				if _, sent := signalled.Get(key); sent {
					continue
				}
				if err = a.Workflows.AddonChanged(ctx, addonRef(o)); err != nil {
					break
				}
				signalled.Set(key, nil, resignalAfter)
			}
			if err := errors.Join(listErr, err); err != nil {
				a.Log.DebugContext(ctx, "failed to check the waiting add-ons; retrying", slog.Any("error", err))
			}
		}, every)
	}
	var running sync.WaitGroup
	running.Go(func() { watch(checkDeletionsEvery, a.outdatedDeletions) })
	running.Go(func() { watch(checkSchedulesEvery, a.outdatedSchedules) })
	running.Wait()
}

// outdatedDeletions returns the add-ons whose status names other uninstalls than it must wait for.
func (a *Activities) outdatedDeletions(ctx context.Context, all []addons.Addon) (outdated []*addons.Addon, err error) {
	for i := range all {
		if s := all[i].Status.Summary; s != nil && s.WaitingFor == addons.WaitingForDependents && !all[i].Released() {
			outdated = append(outdated, &all[i])
		}
	}
	if len(outdated) == 0 {
		return nil, nil
	}
	waits, err := a.Look.Neighbours.DeletionWaits(ctx, all, a.Now())
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(outdated, func(o *addons.Addon) bool { return waits[o.Name] == o.Status.Message }), nil
}

// outdatedSchedules returns the add-ons whose status shows a freeze or a window that has ended or changed.
func (a *Activities) outdatedSchedules(ctx context.Context, all []addons.Addon) (outdated []*addons.Addon, err error) {
	freeze := sync.OnceValues(func() (gate.Hold, error) { return a.freeze(ctx) })
	g, syncs := a.gate(), map[string]*addons.GitSync{}
	for i := range all {
		o := &all[i]
		if o.Status.Hold == nil || o.Status.Hold.Reason == addons.HoldFollow || o.Released() {
			continue
		}
		hold, err := freeze()
		name := o.Labels[addons.LabelGitSync]
		if _, read := syncs[name]; !read && err == nil {
			syncs[name], err = g.GitSync(ctx, o)
		}
		if err != nil {
			return outdated, fmt.Errorf("check the hold of Addon %s: %w", o.Name, err)
		}
		if hold.Reason == "" {
			hold = g.Window(o, syncs[name])
		}
		// The status has spaces in place of line breaks.
		if !slices.Equal(strings.Fields(wireHold(hold).Message), strings.Fields(o.Status.Hold.Message)) {
			outdated = append(outdated, o)
		}
	}
	return outdated, nil
}
