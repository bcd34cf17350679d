package addon_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// staleCache returns one version of an Addon for ever.
type staleCache struct {
	client.Reader
	addon *addons.Addon
}

func (c staleCache) Get(_ context.Context, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	c.addon.DeepCopyInto(o.(*addons.Addon))
	return nil
}

func TestPublishWithAStaleCache(t *testing.T) {
	o := newAddonFixture(t)
	ref := o.create("stale-cache")
	o.Previewer.Directory.Cache = staleCache{o.Client, o.read(ref)}
	o.edit(ref, func(a *addons.Addon) { a.Spec.Description = "edited" })
	o.publish(wire.AddonPublishInput{Addon: ref, Status: fullStatus(1)})
	o.publish(wire.AddonPublishInput{Addon: ref, Status: fullStatus(2)})
	err := o.Publish(t.Context(), wire.AddonPublishInput{Addon: ref, Status: fullStatus(1)})
	if got := o.read(ref).Status.Sequence; got != 2 || !errors.Is(err, outcome.ErrSuperseded) {
		t.Errorf("after a late write: sequence %d, error %v; want 2 and ErrSuperseded", got, err)
	}
}

// The worker dies between the status and the end of the request, and the workflow task runs again.
func TestRepeatedPublishEndsTheRollbackRequest(t *testing.T) {
	o := newAddonFixture(t)
	ref := o.create("repeated-rollback")
	in := wire.AddonPublishInput{Addon: ref, Status: fullStatus(1), Render: "lost", Ended: &wire.AddonSyncEnd{At: o.Now(), Outcome: wire.OutcomeSucceeded}}
	in.Status.Sync, in.Status.Rollback.Revision = nil, 1
	o.publish(in)
	o.edit(ref, func(a *addons.Addon) { a.Annotations = map[string]string{addons.AnnotationRollbackTo: "1"} })
	in.Status.LastSynced = in.Status.LastSynced.AddDate(0, 0, 1)
	o.publish(in)
	if a := o.read(ref); len(a.Annotations) != 0 || len(a.Status.History) != 1 {
		t.Errorf("annotations %v, history %+v; want no request and one sync", a.Annotations, a.Status.History)
	}
}

func TestPreviewIgnoresACacheThatIsBehindTheClaim(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("first", "blue"))
	w.Previewer.Directory.Cache = staleCache{w.admin, w.object()}
	w.syncOnce()
	claimed := w.object()
	p, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: claimed.Generation, ResourceVersion: claimed.ResourceVersion})
	if err != nil || p.Lifecycle != "" || p.Inventory != "" {
		t.Errorf("preview = %+v, %v; want nothing to do", p, err)
	}
}

// countedReads counts the reads of a health check.
type countedReads struct {
	client.WithWatch
	n atomic.Int64
}

func (c *countedReads) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	c.n.Add(1)
	return c.WithWatch.Get(ctx, key, o, options...)
}

func TestHealthIsReadOnlyAfterAChange(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	reads := &countedReads{WithWatch: localtest.Client(t, localtest.ControlPlane(t))}
	w.Previewer.Cluster.Client = reads
	_, done := w.syncOnce()
	if reads.n.Load() != 0 || done.Health.Status != "Progressing" {
		t.Errorf("the apply read %d objects and found %+v, want none and Progressing", reads.n.Load(), done.Health)
	}
	w.status(func(s *addons.AddonStatus) { s.Phase = addons.PhaseSynced })
	drift := &watch.Drift{Cache: w.admin, Live: w.admin, Previewer: w.Previewer, Log: localtest.Quiet(), Signal: func(context.Context, wire.AddonDrift) error { return nil }}
	w.Drift = drift
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { drift.Run(t.Context()) })
	inventory, err := w.Store.Inventory(t.Context(), w.ref.Name, storage.Digest(done.Inventory))
	w.must(err)

	unchanged := func() bool {
		return w.HasHealthStatus(t.Context(), w.object(), inventory, done.Health)
	}

	eventually.Until(t, "a check reads nothing", func() bool {
		before := reads.n.Load()

		return unchanged() && reads.n.Load() == before
	})
	w.must(w.admin.Status().Patch(t.Context(), w.live(operator), client.RawPatch(types.MergePatchType, []byte(stalledStatus))))
	eventually.Until(t, "a check reports the change", func() bool { return !unchanged() })
}

func TestFreezeThatTheWatchMissedStopsTheApply(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("first", "blue"))
	values := &watch.Values{Metadata: w.Previewer.Cluster.Metadata, Namespace: w.ns, Cache: w.admin, Workflows: &fakeWorkflows{}, Log: localtest.Quiet()}
	w.Values = values
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var running sync.WaitGroup
	running.Go(func() { values.Run(ctx) })
	// Only a preview that trusts the watch succeeds without reading the freeze.
	live := w.Client
	w.Client = noConfigMaps{live}
	eventually.Until(t, "the watch is ready", func() bool {
		_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: 1})
		return err == nil
	})
	w.Client = live
	stop()
	running.Wait()

	_, err := promotion.FreezeSwitch{Client: w.admin, Namespace: w.ns}.Set(t.Context(), "incident", "ann")
	w.must(err)
	p := w.preview()
	w.beginSync(p)
	_, err = w.Apply(t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: wire.PartAll})
	if !errors.Is(err, outcome.ErrSuperseded) || w.live(configMap("first", "blue")) != nil {
		t.Errorf("Apply returned %v, want ErrSuperseded and no object", err)
	}
}

type noConfigMaps struct{ client.Client }

func (c noConfigMaps) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	if key.Name == promotion.FreezeName {
		return errors.New("unavailable")
	}
	return c.Client.Get(ctx, key, o, options...)
}
