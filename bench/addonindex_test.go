package bench

import (
	"bytes"
	"testing"
)

// BenchmarkAddonIndex syncs 10 add-ons, each with its own chart, from a repository with a 26 MB index. The
// memory baseline is a sync of the same charts with a small index.
func BenchmarkAddonIndex(b *testing.B) {
	charts := smallCharts(indexAddons)
	f := newWorld(b).newAddonFleet(charts)
	syncs := func(name string) { f.sync(f.smallAddons(f.namespace+name, indexAddons, indexAddons)...) }
	syncs("-first") // warm up the worker
	large := serveCharts(b, withLargeIndex(packCharts(b, charts)))
	for b.Loop() {
		f.memory.reset()
		syncs("-small")
		before := f.memory.MiB()

		f.repo = large.URL
		f.memory.reset()
		took := f.sync(f.smallAddons(f.namespace+"-large", indexAddons, indexAddons)...)
		after := f.memory.MiB()

		b.ReportMetric(0, "ns/op") // would include the set-up
		b.ReportMetric(float64(large.indexes.Load()), "index-fetches")
		b.ReportMetric(took.Seconds(), "seconds")
		b.ReportMetric(after-before, "MiB")
		if large.indexes.Load() == 0 {
			b.Error("the large index was never downloaded")
		}
	}
}

// withLargeIndex pads a repository's index with entries for charts that it does not serve.
func withLargeIndex(files map[string][]byte) map[string][]byte {
	index := bytes.NewBuffer(files[indexFile])
	writeEntries(index) // "entries" is the last key of the index
	files[indexFile] = index.Bytes()
	return files
}
