package bench

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// BenchmarkAddonDrift edits or deletes one object in each of 100 add-ons, ten at a time, and
// measures the time until it is restored. Sweeps are off.
func BenchmarkAddonDrift(b *testing.B) {
	n := min(helmReleases, *addonSize)
	f := newWorld(b).newAddonFleet(smallCharts(n))
	f.sync(f.smallAddons(f.namespace, n, n)...)
	for b.Loop() {
		f.awaitIdle()
		f.memory.reset()
		var took []time.Duration
		for batch := range slices.Chunk(f.objects, 10) {
			took = append(took, f.drift(batch)...)
		}
		slices.Sort(took)
		b.ReportMetric(0, "ns/op") // would include the waits
		b.ReportMetric(took[(n-1)/2].Seconds(), "p50-seconds")
		b.ReportMetric(took[(n*99-1)/100].Seconds(), "p99-seconds")
		b.ReportMetric(f.memory.MiB(), "MiB")
	}
}

func (f *addonFleet) drift(batch []*addons.Addon) (took []time.Duration) {
	pending := map[string]time.Time{}
	for i, a := range batch {
		o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: a.Name}}
		pending[a.Name] = time.Now()
		if i%2 == 0 {
			f.must("delete a ConfigMap", f.client.Delete(f.ctx, o))
		} else {
			f.must("edit a ConfigMap", f.client.Patch(f.ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"data":{"color":"red"}}`))))
		}
	}
	eventually.Until(f.tb, "the drift is healed", func() bool {
		var all corev1.ConfigMapList
		f.must("list ConfigMaps", f.client.List(f.ctx, &all, client.InNamespace(f.namespace)))
		for _, o := range all.Items {
			if since, ok := pending[o.Name]; ok && o.Data["color"] == "blue" {
				took = append(took, time.Since(since))
				delete(pending, o.Name)
			}
		}
		return len(pending) == 0
	})
	return took
}
