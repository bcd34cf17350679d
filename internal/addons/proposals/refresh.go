package proposals

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/text"
)

const (
	refreshInterval = 4 * time.Second
	// refreshTimeout allows for a chart that is too slow for a request.
	refreshTimeout = 5 * time.Minute
	// maxRefreshes bounds the renders in memory, and still lets a proposal pass a few that hang.
	maxRefreshes = 4
	maxWarning   = 300
	// reopenPeriod is how long a closed pull request is still checked. Each check costs a request to the host.
	reopenPeriod = 24 * time.Hour
)

// Refresher keeps the descriptions of pull requests up to date, and deletes the records of proposals that have ended.
// It checks a proposal when its GitSync or Addon has changed, and otherwise as often as the GitSync polls.
type Refresher struct {
	// Editor must not be the one that serves requests, because those would wait for its fetches.
	Editor *Editor
	// Addons may read from a cache.
	Addons client.Reader
	Now    func() time.Time

	running errgroup.Group
	// states is keyed by StoredProposal.Branch.
	states map[string]*refreshState
}

// refreshState is what the last check of a proposal saw. While busy is set, only that check may use the other fields.
type refreshState struct {
	busy atomic.Bool
	at   time.Time
	// trigger identifies the objects in Kubernetes, and described the inputs of the published description.
	trigger, described string
}

// Run checks periodically while leads returns true, until ctx is canceled.
func (r *Refresher) Run(ctx context.Context, leads func() bool) {
	defer r.Wait()

	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if !leads() {
			return
		}

		// `fairlead status` reports an outage of Kubernetes.
		if err := r.Start(ctx); err != nil {
			r.Editor.Log.DebugContext(ctx, "cannot list the proposals", "error", err)
		}
	}, refreshInterval)
}

// Start starts the checks that are due. It must not be called concurrently.
func (r *Refresher) Start(ctx context.Context) error {
	var syncs addons.GitSyncList
	if err := r.Editor.Client.List(ctx, &syncs); err != nil {
		return err
	}

	if r.states == nil {
		r.running.SetLimit(maxRefreshes)
	}

	states := map[string]*refreshState{}

	for _, g := range syncs.Items {
		for _, p := range request.Proposals(&g) {
			s := r.states[p.Branch]
			if s == nil {
				s = &refreshState{}
			}

			states[p.Branch] = s
			r.startIfDue(ctx, g.DeepCopy(), p, s)
		}
	}

	r.states = states

	return nil
}

// Wait waits for the running checks.
func (r *Refresher) Wait() { _ = r.running.Wait() }

func (r *Refresher) startIfDue(ctx context.Context, g *addons.GitSync, p request.StoredProposal, s *refreshState) {
	var a addons.Addon
	if s.busy.Load() || client.IgnoreNotFound(r.Addons.Get(ctx, client.ObjectKey{Name: p.Addon}, &a)) != nil {
		return
	}

	// A webhook changes observedInputs, also for a push to the proposal's branch.
	base := targetOf(p.Addon, &a)
	base.sync = g
	trigger := fmt.Sprint(g.Status.Commit, g.Status.ObservedInputs, p.Head, base.isSynced(), a.Status.ReleaseRevision, a.Status.AppliedHash)

	if trigger == s.trigger && r.Now().Sub(s.at) < max(g.PollInterval(), checkInterval) {
		return
	}

	s.busy.Store(true)

	started := r.running.TryGo(func() error {
		defer s.busy.Store(false)

		s.trigger = trigger
		r.check(ctx, base, p, s)
		s.at = r.Now()

		return nil
	})
	if !started {
		s.busy.Store(false)
	}
}

// check refreshes a proposal, and stores what has changed. A failure becomes the proposal's warning.
func (r *Refresher) check(ctx context.Context, base *target, stored request.StoredProposal, s *refreshState) {
	limited, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	p := stored
	err := r.refresh(limited, base, &p, s)

	// The warning of a proposal without a pull request says why it has none.
	switch {
	case ctx.Err() != nil:
		return
	case p.Number != 0 && err != nil:
		p.Warning = text.Middle("its description may be out of date: "+err.Error(), maxWarning)
	case p.Number != 0:
		p.Warning = ""
	}

	if err := r.Editor.replace(ctx, base.sync, stored, p); err != nil {
		r.Editor.Log.WarnContext(ctx, "cannot store the state of a proposal", "branch", p.Branch, "error", err)
	}
}

func (r *Refresher) refresh(ctx context.Context, base *target, p *request.StoredProposal, s *refreshState) error {
	e := r.Editor
	if p.ClosedAt != 0 && r.Now().Sub(time.Unix(p.ClosedAt, 0)) > reopenPeriod {
		return e.forget(ctx, base.sync, *p, nil)
	}

	// Concurrent fetches of one commit share an object store, which is not safe for the merge.
	unlock, err := e.lock(ctx, base.sync.Spec.Repo)
	if err != nil {
		return err
	}

	merged, isOpen, mergeErr := r.mergeIfOpen(ctx, base, p)

	unlock()

	if !isOpen || p.Number == 0 {
		return mergeErr
	}

	caps, _, _ := e.Sources.Cluster.Capabilities(ctx) // describe reports an error

	inputs := checksum(fmt.Sprint(base.tip.Commit, p.Head, base.isSynced(), base.status.ReleaseRevision, base.status.AppliedHash, caps))
	if inputs == s.described {
		return nil
	}

	s.described = ""
	report := e.describe(ctx, base, p, merged, mergeErr)

	err = e.redescribe(ctx, base, p, report)
	if err == nil && !report.Retry {
		s.described = inputs
	}

	return err
}

// mergeIfOpen fetches both branches of a proposal and merges them. It updates p.
func (r *Refresher) mergeIfOpen(ctx context.Context, base *target, p *request.StoredProposal) (merged git.Merged, isOpen bool, err error) {
	if err := base.fetch(ctx, r.Editor.Source); err != nil {
		return merged, false, err
	}

	draft, err := r.Editor.open(ctx, base, *p)
	if draft == nil || err != nil {
		return merged, false, err
	}

	*p = *draft.proposal
	merged, err = r.Editor.merge(ctx, base, p)

	return merged, true, err
}
