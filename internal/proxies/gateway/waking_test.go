package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeclient "sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
)

const bootTime = time.Minute

// scaledPool stands in for the workflow of the autoscaled pool "test". It adds members, and removes none.
type scaledPool struct {
	*virtualSite

	watch   informer
	running sync.WaitGroup

	mu   sync.Mutex
	pool *crawl.ProxyPool
}

// autoscale runs the API's autoscaler on an empty pool.
func (s *virtualSite) autoscale(limits crawl.PoolAutoscale) *scaledPool {
	p := &scaledPool{virtualSite: s, pool: &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "test", UID: "test"}}}
	p.pool.Spec.Autoscale = &limits
	p.pool.Spec.Template.Spec.MaxLeases = 100

	check(s.server.WatchPools(s.t.Context(), &p.watch))
	p.update(func(*crawl.ProxyPool) {})

	cluster := interceptor.NewClient(fake.NewFakeClient(), interceptor.Funcs{SubResourceUpdate: p.scale})
	p.running.Go(func() { s.server.Autoscale(s.t.Context(), cluster) })
	s.t.Cleanup(p.running.Wait)

	// The autoscaler's first pass must not overwrite a size that the test sets.
	synctest.Wait()

	return p
}

func (p *scaledPool) update(change func(*crawl.ProxyPool)) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.pool = p.pool.DeepCopy()
	change(p.pool)
	p.watch.handler.OnAdd(p.pool, false)
}

func (p *scaledPool) size() int32 {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.pool.Size()
}

func (p *scaledPool) scale(_ context.Context, _ kubeclient.Client, _ string, _ kubeclient.Object, options ...kubeclient.SubResourceUpdateOption) error {
	size := new(kubeclient.SubResourceUpdateOptions).ApplyOptions(options).SubResourceBody.(*autoscalingv1.Scale).Spec.Replicas

	for i := p.size(); i < size; i++ {
		p.running.Go(func() { p.boot(fmt.Sprint("member-", i)) })
	}

	p.update(func(pool *crawl.ProxyPool) { pool.Spec.Replicas = &size })

	return nil
}

func (p *scaledPool) boot(name string) {
	p.add(name, "http://127.0.0.1:1", 100, inPhase(crawl.PhaseProvisioning))

	select {
	case <-time.After(bootTime):
		p.addProxies(100, servesAll, name)
		p.update(func(pool *crawl.ProxyPool) { pool.Status.ReadyReplicas++ })
	case <-p.t.Context().Done():
	}
}

// crawlWith runs several crawlers, and returns each distinct result in order.
func (p *scaledPool) crawlWith(workers int, d time.Duration) []string {
	results := make([][]string, workers)

	var crawling sync.WaitGroup

	for i := range results {
		crawling.Go(func() { results[i] = p.crawl(d) })
	}

	crawling.Wait()

	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(results...))))
}

// inPhase makes a proxy one that is not Ready.
func inPhase(phase crawl.Phase) func(*crawl.Proxy) {
	return func(p *crawl.Proxy) {
		p.Spec.Mode = crawl.ModeManaged
		p.Status = crawl.ProxyStatus{Phase: phase}
	}
}

func TestAnIdlePoolWakesWithItsAddressesAndLosesNoPage(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		p := s.autoscale(crawl.PoolAutoscale{Max: 5, WakeTo: 3})

		equal(t, "results", p.crawlWith(4, bootTime+5*time.Second), []string{"member-0", "member-1", "member-2"})
	})
}

func TestACrawlOfALimitedSiteWakesNoOtherPool(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, perMinute: 20}]", func(t *testing.T, s *virtualSite) {
		p := s.autoscale(crawl.PoolAutoscale{Max: 3})
		vendor := s.serve(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("v")) })
		s.add("v", vendor, 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "vendor" })

		s.expect("pool=vendor:crawler-token", shop, "v", "v", "v")

		equal(t, "size", p.size(), 0)
	})
}

func TestARequestWaitsWhileThePoolRemovesItsLastProxy(t *testing.T) {
	for name, leave := range map[string]func(*crawl.Proxy){
		"draining": func(p *crawl.Proxy) { p.Annotations = map[string]string{crawl.AnnotationRetiredAt: "earlier"} },
		"deleting": func(p *crawl.Proxy) { p.DeletionTimestamp = new(metav1.Now()) },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.add("last", "http://127.0.0.1:1", 100, leave)
				s.autoscale(crawl.PoolAutoscale{Max: 3})

				equal(t, "result", s.get("pool=test:crawler-token", ""), "member-0")
			})
		})
	}
}

func TestARequestDoesNotWaitLongForAPoolThatCannotStart(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		p := s.autoscale(crawl.PoolAutoscale{Max: 1})
		p.update(func(pool *crawl.ProxyPool) { pool.Spec.Replicas = new(int32(1)) })
		s.add("broken", "http://127.0.0.1:1", 100, inPhase(crawl.PhaseFailed))

		started := time.Now()

		equal(t, "result", s.get(anyProxy, ""), "503 no_match")
		expectBetween(t, "wait", time.Since(started), 10*time.Second, 11*time.Second)
	})
}

func TestWaitingForTheRateOfEachAddressGrowsAPoolThatOptedIn(t *testing.T) {
	for name, test := range map[string]struct {
		limit        string
		wakeTo, want int32
	}{
		"a configured rate":        {"perProxyPerMinute: 30", 2, 4},
		"a high rate":              {"perProxyPerMinute: 120", 1, 2},
		"without wakeTo":           {"perProxyPerMinute: 30", 0, 1},
		"a rate of the whole site": {"perMinute: 20, perProxyPerMinute: 30", 2, 2},
		"a rate that is not met":   {"perProxyPerMinute: 6000", 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "targets: [{target: shop.example, "+test.limit+"}]", func(t *testing.T, s *virtualSite) {
				p := s.autoscale(crawl.PoolAutoscale{Max: 20, WakeTo: test.wakeTo})
				p.crawlWith(3, bootTime+20*time.Second)

				equal(t, "size", p.size(), test.want)
			})
		})
	}
}

func TestALearnedLimitOfEachAddressGrowsAPool(t *testing.T) {
	for scope, want := range map[string]int32{pacing.ScopeAddress: 4, pacing.ScopeSite: 2} {
		t.Run(scope, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				p := s.autoscale(crawl.PoolAutoscale{Max: 20, WakeTo: 2})
				s.get(anyProxy, "")

				finding := pacing.HostFinding{Host: "shop.example", Pool: pacing.Pool{Namespace: "ns", Name: "test"}, Finding: pacing.Finding{Scope: scope, PerMinute: 30}}
				body := must(json.Marshal(pacing.Findings{Findings: []pacing.HostFinding{finding}}))
				r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, reservation.PathFindings, bytes.NewReader(body))
				r.Header = http.Header{"Authorization": {"Bearer crawler-token"}, "Content-Type": {"application/json"}}
				response := httptest.NewRecorder()
				s.server.ServeHTTP(response, r)

				// The new members become Ready meanwhile. By then the finding is too old to count again.
				time.Sleep(2 * bootTime)

				equal(t, "status", response.Code, http.StatusNoContent)
				equal(t, "size", p.size(), want)
			})
		})
	}
}
