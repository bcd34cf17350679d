package gitsync

import (
	"context"
	"errors"
	"time"

	"go.temporal.io/sdk/activity"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/request"
	pipeline "example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	// retryInterval caps the poll interval after a failure.
	retryInterval = 30 * time.Second
	// deletionInterval caps the poll interval while an Addon cannot be created because an old Addon of the same
	// name is still being deleted.
	deletionInterval = 5 * time.Second
	heartbeatEvery   = 10 * time.Second
	checkTimeout     = 15 * time.Minute
	cachedDigests    = 10_000
)

// Activities are the activities of GitSync workflows.
type Activities struct {
	// Events may be nil.
	Events *events.Recorder
	// Clock is the real one after New.
	Clock clock.PassiveClock
	// Sources and Store render add-ons. Without them, no earlier commit is found to have soaked.
	Sources *pipeline.Sources
	Store   storage.Store
	// Cache holds the Addons. Without it, every plan lists them from the API server.
	Cache client.Reader
	// ClusterName is the value of --cluster-name, or "".
	ClusterName string
	// PlanUninstall is needed only for the merge of an uninstall that this cluster has proposed.
	PlanUninstall request.UninstallPlanner

	client  client.Client
	source  *checkout.Source
	digests *lru.Cache
	// plans caches the Addon changes that Fetch planned. Apply can reuse them if it runs on the same worker.
	plans *lru.Cache
	// predictions caches what the commits that wait would render.
	predictions *cache.Expiring
	seen        *seenVersion
}

// New returns the activities. The client must not read from a cache.
func New(c client.Client, source *checkout.Source) *Activities {
	return &Activities{
		client: c, source: source, digests: lru.New(cachedDigests), plans: lru.New(cachedPlans), predictions: cache.NewExpiring(), Clock: clock.RealClock{},
		seen: &seenVersion{},
	}
}

// AwaitChange polls git, starting after the delay, until a sync would change an Addon or the GitSync's status. It may
// return earlier; see heartbeat.Idle.
//
// A zero delay means that the sync failed. Temporal's retries then poll, so that they show the failure and the time of
// the next attempt. The first attempt only schedules the second.
func (a *Activities) AwaitChange(ctx context.Context, ref wire.GitSyncRef, delay time.Duration) error {
	if delay > 0 {
		return heartbeat.Idle(ctx, delay, func() (time.Duration, error) { return a.check(ctx, ref, true) })
	}

	delay, err := a.check(ctx, ref, activity.GetInfo(ctx).Attempt > 1)
	if delay == 0 {
		return err
	}

	return &outcome.NotYet{After: delay, What: "no change in git"}
}

// check returns the delay before the next check, or zero if a sync is due. It reads git only if fetch is set.
func (a *Activities) check(ctx context.Context, ref wire.GitSyncRef, fetch bool) (time.Duration, error) {
	defer heartbeat.Start(ctx, heartbeatEvery)()

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	g, err := a.get(ctx, ref)
	if g == nil {
		return 0, err
	}

	if !fetch {
		return min(g.PollInterval(), retryInterval), nil
	}

	p := a.plan(ctx, g)
	if p.hasWork() || !equality.Semantic.DeepEqual(p.status(time.Now()), g.Status) {
		return 0, nil
	}

	return p.pollAfter(), nil
}

// get returns the GitSync, or nil if it no longer exists, has another UID, or is being deleted (g.Released).
func (a *Activities) get(ctx context.Context, ref wire.GitSyncRef) (*addons.GitSync, error) {
	var g addons.GitSync
	if err := a.client.Get(ctx, client.ObjectKey{Name: ref.Name}, &g); err != nil || string(g.UID) != ref.UID || g.Released() {
		return nil, client.IgnoreNotFound(err)
	}

	if err := events.RequireReadable(a.Events, &g); err != nil {
		return nil, err
	}

	return &g, nil
}

func (a *Activities) publish(ctx context.Context, read *addons.GitSync, status addons.GitSyncStatus) error {
	if equality.Semantic.DeepEqual(status, read.Status) {
		return nil
	}

	// A new generation also changes observedInputs.
	status.ObservedGeneration = read.Generation
	status.Sequence++

	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		g, err := a.get(ctx, wire.GitSyncRef{Name: read.Name, UID: string(read.UID)})
		if g == nil {
			return err
		}
		if g.Status.Sequence != read.Status.Sequence {
			return errors.New("another attempt wrote the GitSync status first")
		}

		g.Status = *status.DeepCopy()
		if err := a.client.Status().Update(ctx, g); err != nil {
			return err
		}

		a.recordReadiness(g, read.Status)
		return nil
	})
}
