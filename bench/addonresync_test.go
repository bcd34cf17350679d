package bench

import (
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// quietPeriod is how long the API server must see no writes for the fleet to count as idle.
const quietPeriod = 2 * time.Second

// BenchmarkAddonResync reconciles 100 add-ons that are already in sync.
//
// It then sweeps them. writes/resync counts all API writes except dry runs and Leases. looks/s and sweep-looks/s are the
// add-ons checked per second by the workflows and by the first sweep.
func BenchmarkAddonResync(b *testing.B) {
	f := newWorld(b).newAddonFleet(smallCharts(helmReleases))
	f.sync(f.smallAddons(f.namespace, helmReleases, helmReleases)...)
	for b.Loop() {
		f.awaitIdle()
		before := f.writes()
		reconciled := f.reconcileAll()
		swept := f.sweep()
		writes := f.writes() - before
		f.checkWritesCounted(before + writes)

		b.ReportMetric(0, "ns/op") // would include the waits
		b.ReportMetric(float64(writes), "writes/resync")
		b.ReportMetric(float64(len(f.objects))/reconciled.Seconds(), "looks/s")
		b.ReportMetric(float64(len(f.objects))/swept.Seconds(), "sweep-looks/s")
		if writes > 0 {
			b.Errorf("%d writes for add-ons that had not changed", writes)
		}
	}
}

// awaitIdle waits until the API server has seen no writes for quietPeriod.
func (f *addonFleet) awaitIdle() {
	f.tb.Helper()
	last, since := f.writes(), time.Now()
	eventually.Within(f.tb, "writes have stopped", waitTimeout, func() bool {
		if now := f.writes(); now != last {
			last, since = now, time.Now()
		}
		return time.Since(since) > quietPeriod
	})
}

// reconcileAll signals every add-on and returns the time until all have reconciled.
func (f *addonFleet) reconcileAll() time.Duration {
	f.tb.Helper()
	var before []mark
	for _, a := range f.objects {
		m, err := markOf(f.ctx, f.temporal, wire.AddonID(addonRef(a)))
		f.must("describe a workflow", err)
		before = append(before, m)
	}
	start := time.Now()
	for _, a := range f.objects {
		f.must("wake an add-on", f.temporal.SignalWorkflow(f.ctx, wire.AddonID(addonRef(a)), "", wire.SignalChanged, nil))
	}
	for i, a := range f.objects {
		eventually.Within(f.tb, "an add-on has reconciled", waitTimeout, func() bool {
			now, err := markOf(f.ctx, f.temporal, wire.AddonID(addonRef(a)))
			return err == nil && now.run != before[i].run
		})
	}
	return time.Since(start)
}

// sweep runs the add-on sweep workflow and returns its duration. It fails if the sweep finds drift.
func (f *addonFleet) sweep() time.Duration {
	f.tb.Helper()
	start := time.Now()
	var got wire.AddonSweepResult
	run, err := f.temporal.ExecuteWorkflow(f.ctx, temporalclient.StartWorkflowOptions{ID: wire.SweepAddonsID, TaskQueue: wire.QueueAddons}, wire.WorkflowAddonSweep)
	f.must("start a sweep of add-ons", err)
	f.must("sweep add-ons", run.Get(f.ctx, &got))
	took := time.Since(start)
	if want := (wire.AddonSweepResult{Addons: len(f.objects)}); got != want {
		f.tb.Fatalf("sweep result %+v, want %+v", got, want)
	}
	return took
}

// checkWritesCounted modifies an object, waits until it is restored, and checks that both writes were counted.
// This shows that a count of zero really means no writes.
func (f *addonFleet) checkWritesCounted(before int) {
	f.tb.Helper()
	drifted := &corev1.ConfigMap{}
	drifted.Namespace, drifted.Name = f.namespace, f.objects[0].Name
	f.must("change an object", f.client.Patch(f.ctx, drifted, client.RawPatch("application/merge-patch+json", []byte(`{"data":{"color":"red"}}`))))
	f.must("wake an add-on", f.temporal.SignalWorkflow(f.ctx, wire.AddonID(addonRef(f.objects[0])), "", wire.SignalChanged, nil))
	eventually.Within(f.tb, "the modified object is restored", waitTimeout, func() bool {
		f.must("read an object", f.client.Get(f.ctx, client.ObjectKeyFromObject(drifted), drifted))
		return drifted.Data["color"] == "blue"
	})
	if now := f.writes(); now < before+2 {
		f.tb.Errorf("counted %d writes for a change and its repair, want at least 2", now-before)
	}
}
