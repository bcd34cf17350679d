package server_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease/leasetest"
	"example.com/fairlead/temporal/wire"
)

// draining sets the status that the workflow writes for a draining proxy.
func draining(p *crawl.Proxy) {
	p.Status.Phase = crawl.PhaseDraining
	for i := range p.Status.Conditions {
		if p.Status.Conditions[i].Type == crawl.ConditionReady {
			p.Status.Conditions[i].Status, p.Status.Conditions[i].Reason = metav1.ConditionFalse, "Draining"
		}
	}
}

func TestDrainingProxyGetsNoNewLeases(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	id := w.lease(`{}`)
	w.edit("demo", draining)
	if r := w.do(http.MethodPost, "/v1/leases", `{}`); r.code != http.StatusConflict || r.field(t, "draining") != 1.0 {
		t.Errorf("acquire: %d %s", r.code, r.text)
	}
	view := w.do(http.MethodGet, "/v1/proxies/crawl/demo", "").object(t)
	if view["lendable"] != false || view["phase"] != "Draining" || view["activeLeases"] != 1.0 {
		t.Errorf("proxy: %v", view)
	}
	if r := w.do(http.MethodPost, "/v1/leases/"+id+"/renew", ""); r.code != http.StatusOK || r.field(t, "proxyDraining") != true || r.field(t, "proxyHealthy") != true {
		t.Errorf("its lease cannot be renewed: %d %s", r.code, r.text)
	}
}

// signalRecorder is a fake Signaller that records the signaled workflows.
type signalRecorder struct {
	mu   sync.Mutex
	refs []wire.ProxyRef
	// fail, if set, is returned by every call until restore.
	fail error
	// block, if set, blocks every call until it is closed.
	block chan struct{}
}

func (d *signalRecorder) Lease(ctx context.Context, ref wire.ProxyRef) error {
	if d.block != nil {
		select {
		case <-d.block:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fail != nil {
		return d.fail
	}
	d.refs = append(d.refs, ref)
	return nil
}

func (d *signalRecorder) restore() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail = nil
}

func (d *signalRecorder) names() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	names := []string{}
	for _, r := range d.refs {
		names = append(names, r.String()+"/"+r.UID)
	}
	return names
}

// withSignals returns a world that sends its workflow signals to d.
func withSignals(t *testing.T, d *signalRecorder, objects ...client.Object) *world {
	t.Helper()
	w := newIdleWorld(t, objects...)
	w.options.Workflows = d
	w.build()
	leasetest.Run(t, w.options.Elector)
	return w
}

// awaitSignals waits for len(want) signals, and compares their targets with want.
func (d *signalRecorder) awaitSignals(t *testing.T, want ...string) {
	t.Helper()
	eventually.Sees(t, fmt.Sprintf("%d workflows are signaled", len(want)), time.Minute, func() (bool, string) {
		names := d.names()
		return len(names) >= len(want), fmt.Sprint(names)
	})
	if diff := cmp.Diff(want, d.names()); diff != "" {
		t.Errorf("signaled (-want +got):\n%s", diff)
	}
}

func TestReachingTheBanLimitSignalsTheWorkflow(t *testing.T) {
	d := &signalRecorder{}
	w := withSignals(t, d, proxy("demo", func(p *crawl.Proxy) {
		p.Spec.Replacement = &crawl.Replacement{Bans: &crawl.BanLimit{Count: 2}}
	}))
	ban := func(target string) {
		id := w.lease(`{"target":"` + target + `"}`)
		w.do(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"banned"}`)
		w.do(http.MethodDelete, "/v1/leases/"+id, "")
	}
	bans := func(want float64) {
		t.Helper()
		if got := w.do(http.MethodGet, "/v1/proxies/crawl/demo", "").field(t, "bans"); got != want {
			t.Errorf("%v bans, want %v", got, want)
		}
	}
	ban("a.example")
	w.advance(10*time.Minute + time.Second)
	bans(0) // the ban is outside the window
	ban("b.example")
	bans(1)
	if names := d.names(); len(names) > 0 {
		t.Errorf("signaled too early: %v", names)
	}
	ban("c.example")
	bans(2)
	d.awaitSignals(t, "crawl/demo/uid-demo")
}

func TestEndOfLastLeaseSignalsADrainingProxy(t *testing.T) {
	release := func(w *world, id string) { w.do(http.MethodDelete, "/v1/leases/"+id, "") }
	t.Run("when it is released", func(t *testing.T) {
		d := &signalRecorder{}
		w := withSignals(t, d, proxy("demo"), proxy("other"))
		ids := []string{w.lease(`{}`), w.lease(`{}`), w.lease(`{}`), w.lease(`{}`)} // two leases per proxy
		w.edit("demo", draining)
		for _, id := range ids {
			release(w, id)
		}
		d.awaitSignals(t, "crawl/demo/uid-demo")
	})
	t.Run("when it expires, without any request", func(t *testing.T) {
		d := &signalRecorder{}
		w := withSignals(t, d, proxy("demo"))
		w.lease(`{"ttlSeconds": 60}`)
		w.edit("demo", draining)
		w.advance(time.Minute)
		d.awaitSignals(t, "crawl/demo/uid-demo")
	})
	t.Run("after a Temporal outage", func(t *testing.T) {
		d := &signalRecorder{fail: errors.New("Temporal is unavailable")}
		w := withSignals(t, d, proxy("first"), proxy("second"))
		ids := []string{w.lease(`{}`), w.lease(`{}`)}
		w.edit("first", draining)
		w.edit("second", draining)
		release(w, ids[0])
		eventually.Until(t, "the failure is logged", func() bool { return w.logs("Temporal is unavailable") })
		release(w, ids[1])
		d.restore()
		eventually.Until(t, "both are signaled", func() bool { return len(d.names()) == 2 })
		if diff := cmp.Diff([]string{"crawl/first/uid-first", "crawl/second/uid-second"}, slices.Sorted(slices.Values(d.names()))); diff != "" {
			t.Error(diff)
		}
	})
	t.Run("unless it is no longer draining", func(t *testing.T) {
		d := &signalRecorder{fail: errors.New("Temporal is unavailable")}
		w := withSignals(t, d, proxy("demo"), proxy("other"))
		ids := []string{w.lease(`{}`), w.lease(`{}`)}
		w.edit("demo", draining)
		release(w, ids[0])
		eventually.Until(t, "the failure is logged", func() bool { return w.logs("Temporal is unavailable") })
		w.edit("demo", func(p *crawl.Proxy) { p.Status.Phase = crawl.PhaseReady })
		w.edit("other", draining)
		d.restore()
		release(w, ids[1])
		d.awaitSignals(t, "crawl/other/uid-other")
	})
	t.Run("requests do not wait for Temporal", func(t *testing.T) {
		d := &signalRecorder{block: make(chan struct{})}
		w := withSignals(t, d, proxy("demo"))
		id := w.lease(`{}`)
		w.edit("demo", draining)
		release(w, id)
		if r := w.do(http.MethodGet, "/v1/proxies/crawl/demo", ""); r.field(t, "activeLeases") != 0.0 {
			t.Errorf("%d %s", r.code, r.text)
		}
		close(d.block)
		d.awaitSignals(t, "crawl/demo/uid-demo")
	})
}
