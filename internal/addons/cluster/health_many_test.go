//go:build soak

package cluster_test

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/rest"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/health"
)

const (
	objectCount = 500
	largeBytes  = 40 << 10
	// maxHeapGrowth is far more than the 8 objects that are read at once need, and far less than the size of
	// all objects.
	maxHeapGrowth = 8 << 20
)

// requestCounter counts requests, in total and in flight.
type requestCounter struct {
	http.RoundTripper

	inFlight, maxInFlight, total atomic.Int64
}

func (f *requestCounter) RoundTrip(req *http.Request) (*http.Response, error) {
	defer f.inFlight.Add(-1)
	f.total.Add(1)
	for n := f.inFlight.Add(1); ; {
		most := f.maxInFlight.Load()
		if n <= most || f.maxInFlight.CompareAndSwap(most, n) {
			return f.RoundTripper.RoundTrip(req)
		}
	}
}

// Not parallel, because it measures the process's memory.
func TestSoakCheckBoundsRequestsAndMemory(t *testing.T) {
	w := newHealthWorld(t)
	objects := w.makeMany()
	f := &requestCounter{}
	c := w.client(func(c *rest.Config) {
		c.Wrap(func(rt http.RoundTripper) http.RoundTripper { f.RoundTripper = rt; return f })
	})
	mapper := w.mapper()
	w.checkAs(c, mapper, objects[0]) // warm up discovery, which is not measured

	f.total.Store(0)
	base := heapBytes()
	heap := &peak{}
	began := time.Now()
	got := w.checkAs(reader{c, heap.sample}, mapper, objects...)
	t.Logf("%d objects of %d KiB: %s, %d requests, at most %d at a time, %d KiB of heap at most",
		objectCount, largeBytes>>10, time.Since(began).Round(time.Millisecond), f.total.Load(), f.maxInFlight.Load(), (heap.bytes-base)>>10)

	want := addons.Health{Status: addons.HealthProgressing, Message: fmt.Sprintf("Deployment %s/web-0: 1 of 2 replicas are available; and %d more", w.namespace, objectCount-1)}
	if got != want {
		t.Errorf("health = %+v, want %+v", got, want)
	}

	all := f.total.Load()
	most := f.maxInFlight.Load()

	// Every one of these workloads lacks a pod, and is therefore judged by its pods.
	if all != 2*objectCount || most > 8 || most < 2 {
		t.Errorf("%d requests, %d at a time; want one for each object, one for its pods, and up to 8 at a time", all, most)
	}
	if took := heap.bytes - base; took > maxHeapGrowth {
		t.Errorf("heap grew by %d bytes, want at most %d of %d in all", took, maxHeapGrowth, objectCount*largeBytes)
	}
}

func (w *healthWorld) makeMany() []health.Owned {
	w.t.Helper()
	objects := make([]health.Owned, objectCount)
	large := strings.Repeat("x", largeBytes)
	var g errgroup.Group
	g.SetLimit(8)
	for i := range objects {
		g.Go(func() error {
			o := object(w.t, strings.ReplaceAll(web, "name: web", fmt.Sprintf("name: web-%d", i)))
			o.SetNamespace(w.namespace)
			o.SetAnnotations(map[string]string{"example.com/large": large})
			if err := w.Create(w.t.Context(), o); err != nil {
				return err
			}
			objects[i] = health.Owned{UID: o.GetUID()}
			objects[i].Group, objects[i].Kind = "apps", "Deployment"
			objects[i].Namespace, objects[i].Name = w.namespace, o.GetName()
			o.Object["status"] = object(w.t, "kind: Deployment\n"+oneOfTwo).Object["status"]
			return w.Status().Update(w.t.Context(), o)
		})
	}
	w.must(g.Wait())
	return objects
}

// peak records the largest heap size, sampled at every 50th call.
type peak struct {
	mu    sync.Mutex
	calls int
	bytes int64
}

func (p *peak) sample() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.calls++; p.calls%50 == 0 {
		p.bytes = max(p.bytes, heapBytes())
	}
}

func heapBytes() int64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}
