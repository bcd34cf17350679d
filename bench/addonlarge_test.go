package bench

import (
	"encoding/json"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// The large chart has largeTemplates templates, each of which renders largeEach objects.
	largeTemplates, largeEach = 20, 100
	// maxEvent and maxStatus are the size limits of a history event and an Addon status, in bytes.
	maxEvent, maxStatus = 64 << 10, 256 << 10
)

// BenchmarkAddonLarge syncs an add-on of 2,000 objects. status-bytes is the size of the status as JSON.
func BenchmarkAddonLarge(b *testing.B) {
	f := newWorld(b).newAddonFleet(map[string]map[string]string{"small": smallChart, "large": largeChart(largeTemplates, largeEach)})
	f.sync(f.addon(f.namespace+"-first", "small")) // warm up the worker
	for b.Loop() {
		f.memory.reset()
		large := f.addon(f.namespace+"-large", "large")
		took := f.sync(large)
		peak, resident := f.memory.MiB(), f.memory.residentMiB()
		stats := f.readFirstSyncStats(b)
		f.must("read an Addon", f.client.Get(f.ctx, client.ObjectKeyFromObject(large), large))
		status, err := json.Marshal(large.Status)
		f.must("encode a status", err)
		if n := int(large.Status.ObjectsTotal); n != largeTemplates*largeEach {
			b.Fatalf("the add-on has %d objects, want %d", n, largeTemplates*largeEach)
		}

		b.ReportMetric(0, "ns/op") // would include the checks
		b.ReportMetric(took.Seconds(), "seconds")
		b.ReportMetric(float64(stats.largest), "largest-event-bytes")
		b.ReportMetric(float64(len(status)), "status-bytes")
		b.ReportMetric(peak, "MiB")
		b.ReportMetric(resident, "MiB-sum")
		if stats.largest > maxEvent || len(status) >= maxStatus {
			b.Errorf("the largest event has %d bytes and the status %d; the limits are %d and %d", stats.largest, len(status), maxEvent, maxStatus)
		}
	}
}
