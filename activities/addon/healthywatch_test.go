package addon_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// objectReads counts the reads of the objects in one namespace.
type objectReads struct {
	client.WithWatch
	namespace string
	n         atomic.Int64
}

func (r *objectReads) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	if key.Namespace == r.namespace {
		r.n.Add(1)
	}

	return r.WithWatch.Get(ctx, key, o, opts...)
}

func TestBusyHealthyWorkloadCostsOneReadASecondAndNoSignal(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	setStatus := func(ready, change int) {
		status := fmt.Appendf(nil, `{"status":{"observedGeneration":1,"replicas":1,"updatedReplicas":1,"readyReplicas":%d,"availableReplicas":%[1]d,"conditions":[
			{"type":"Available","status":"True","message":"change %d"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`, ready, change)
		w.must(w.admin.Status().Patch(t.Context(), w.live(operator), client.RawPatch(types.MergePatchType, status)))
	}

	w.syncAndPublish()
	setStatus(1, 0)
	w.status(func(s *addons.AddonStatus) { s.Health = &addons.Health{Status: addons.HealthHealthy} })

	var signals atomic.Int64

	reads := &objectReads{WithWatch: localtest.Client(t, localtest.ControlPlane(t)), namespace: w.ns}
	w.Previewer.Cluster.Client = reads
	w.Log = localtest.Quiet()
	w.Workflows = &fakeWorkflows{}
	drift := &watch.Drift{Cache: w.admin, Live: w.admin, Previewer: w.Previewer, Log: w.Log, Signal: func(_ context.Context, d wire.AddonDrift) error {
		if d.Addon == w.ref {
			signals.Add(1)
		}

		return nil
	}}
	w.Drift = drift

	var running sync.WaitGroup

	started := time.Now()

	t.Cleanup(running.Wait)
	running.Go(func() { drift.Run(t.Context()) })
	running.Go(func() { watch.Waits(t.Context(), w.Activities) })

	change := 0

	eventually.Until(t, "three checks", func() bool {
		for range 10 {
			change++
			setStatus(1, change)
		}

		return reads.n.Load() >= 3
	})

	// A slow machine only raises the limit.
	got := reads.n.Load()
	if limit := int64(time.Since(started)/time.Second) + 1; got > limit || signals.Load() != 0 {
		t.Errorf("%d changes caused %d reads and %d signals, want at most %d and none", change, got, signals.Load(), limit)
	}

	setStatus(0, 0)
	eventually.Until(t, "the signal repeats, because the status is still outdated", func() bool { return signals.Load() > 1 })
}
