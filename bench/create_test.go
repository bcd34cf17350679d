package bench

import (
	"context"
	"slices"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

const (
	// waitTimeout bounds waits for a condition. It is generous, to allow for a busy machine.
	waitTimeout = 2 * time.Minute
	// batch is the number of Proxies that Fairlead and the bare reconciler each handle between cleanups.
	batch = 20
)

// BenchmarkCreateLatency measures the time from a Proxy's create request to the provider's Create call, one
// Proxy at a time. It compares Fairlead with a bare reconciler that calls the same provider directly.
//
// That reconciler has no finalizer, instance record or retries. The runs alternate, and x-bare is the ratio of the medians.
func BenchmarkCreateLatency(b *testing.B) {
	w := newWorld(b)
	file, _ := w.providersFile("process")
	providerCalls := newCalls()
	r := w.registry(file, providerCalls)
	b.Cleanup(func() { deleteInstances(b, r) })
	w.runFairlead(r, nil)
	p, err := r.Get("process")
	w.must("find the provider", err)
	bare := w.newNamespace()
	w.runBare(bare, p)
	// Warm up, so that cache fills and worker startup are not measured.
	w.createOne(w.namespace, "first", providerCalls)
	w.createOne(bare, "first", providerCalls)

	for b.Loop() {
		var ours, theirs []time.Duration
		for len(ours) < *samples {
			n := min(batch, *samples-len(ours))
			for i := range n {
				ours = append(ours, w.createOne(w.namespace, numbered("p", i), providerCalls))
				theirs = append(theirs, w.createOne(bare, numbered("p", i), providerCalls))
			}
			b.StopTimer()
			w.deleteProxies(w.namespace)
			w.deleteProxies(bare)
			deleteInstances(b, r) // the bare reconciler does not delete its instances
			b.StartTimer()
		}
		slices.Sort(ours)
		slices.Sort(theirs)
		b.ReportMetric(0, "ns/op") // would include the cleanup
		b.ReportMetric(millis(percentile(ours, 50)), "ms-p50")
		b.ReportMetric(millis(percentile(ours, 99)), "ms-p99")
		b.ReportMetric(millis(percentile(theirs, 50)), "bare-ms-p50")
		b.ReportMetric(millis(percentile(theirs, 99)), "bare-ms-p99")
		b.ReportMetric(float64(percentile(ours, 50))/float64(percentile(theirs, 50)), "x-bare")
	}
}

// createOne creates a Proxy and waits until it is Provisioned. It returns the time until the provider's Create
// was called.
func (w *world) createOne(namespace, name string, providerCalls *calls) time.Duration {
	w.tb.Helper()
	p := managed(namespace, name, "process")
	// Start the clock before the request: a watcher may see the object before the response arrives.
	requested := time.Now()
	w.must("create a Proxy", w.client.Create(w.ctx, p))
	var at time.Time
	eventually.Within(w.tb, "the provider is called", waitTimeout, func() bool {
		var ok bool
		at, ok = providerCalls.createdAt(string(p.UID))
		return ok
	})
	eventually.Within(w.tb, "the instance is published", waitTimeout, func() bool {
		return w.get(p).Status.IsTrue(crawl.ConditionProvisioned)
	})
	return at.Sub(requested)
}

// runBare runs a minimal controller that reads the Proxy from its cache, calls Create and updates the status.
// It has none of Fairlead's crash-safety guarantees.
func (w *world) runBare(namespace string, p provider.Provider) {
	w.tb.Helper()
	mgr := w.newManager(namespace, nil)
	c, err := controller.New("bare", mgr, controller.Options{Reconciler: &bareReconciler{
		cache: mgr.GetClient(), provider: p, clusterID: w.clusterID,
	}})
	w.must("set up the bare reconciler", err)
	w.must("watch Proxies", c.Watch(source.Kind(mgr.GetCache(), &crawl.Proxy{}, &handler.TypedEnqueueRequestForObject[*crawl.Proxy]{})))
	w.run("the bare reconciler", mgr.Start)
}

type bareReconciler struct {
	cache     client.Client
	provider  provider.Provider
	clusterID string
}

func (r *bareReconciler) Reconcile(ctx context.Context, in reconcile.Request) (reconcile.Result, error) {
	var p crawl.Proxy
	err := r.cache.Get(ctx, in.NamespacedName, &p)
	if err != nil || p.Status.IsTrue(crawl.ConditionProvisioned) {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}

	req, err := proxy.DesiredRequest(ctx, r.cache, &p)
	if err != nil {
		return reconcile.Result{}, err
	}
	places, err := r.provider.Places(ctx, p.Namespace, &p.Spec)
	if err != nil {
		return reconcile.Result{}, err
	}
	req.Place, req.Owner.ClusterID, req.Incarnation = places[0], r.clusterID, 1
	inst, err := r.provider.Create(ctx, req)
	if err != nil {
		return reconcile.Result{}, err
	}
	p.Status = crawl.ProxyStatus{IP: inst.Host, Port: inst.Port, Conditions: trueConditions(wire.ReasonCreated)[:1]}
	return reconcile.Result{}, r.cache.Status().Update(ctx, &p)
}
