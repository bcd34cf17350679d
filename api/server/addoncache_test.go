package server_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// laggingCache returns an old Addon for a number of reads.
type laggingCache struct {
	client.Reader
	old   *addons.Addon
	reads atomic.Int32
}

func (c *laggingCache) Get(ctx context.Context, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	if a, ok := o.(*addons.Addon); ok && c.reads.Add(-1) >= 0 {
		c.old.DeepCopyInto(a)
		return nil
	}
	return c.Reader.Get(ctx, key, o)
}

func TestAddonIsReadWithEveryEarlierWrite(t *testing.T) {
	const forever = 1 << 30
	for name, tt := range map[string]struct {
		path       string
		staleReads int32
	}{
		"the add-on":               {"/v1/addons/demo", 3},
		"its plan":                 {"/v1/addons/demo/plan", 3},
		"a cache that stays stale": {"/v1/addons/demo", forever},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, s := withAddons(t, addon("demo"))
			s.plan.Hash = planHash
			cache := &laggingCache{Reader: w.cluster, old: &addons.Addon{}}
			if err := w.cluster.Get(t.Context(), client.ObjectKey{Name: "demo"}, cache.old); err != nil {
				t.Fatal(err)
			}
			changed := cache.old.DeepCopy()
			pendingPlan(changed)
			if err := w.cluster.Update(t.Context(), changed); err != nil {
				t.Fatal(err)
			}
			cache.reads.Store(tt.staleReads)
			w.options.Addons.Cache = cache
			w.build()
			if r := w.do(http.MethodGet, tt.path, ""); r.code != http.StatusOK || !strings.Contains(r.text, planHash) {
				t.Errorf("%d %s, want the pending plan", r.code, r.text)
			}
			if left := cache.reads.Load(); left > 0 && tt.staleReads != forever {
				t.Errorf("the cache was %d reads behind the response, want none", left)
			}
		})
	}
}

func TestDeletedAddonIsNotReadFromTheCache(t *testing.T) {
	w, _ := withAddons(t)
	cache := &laggingCache{Reader: w.cluster, old: addon("demo")}
	cache.reads.Store(3)
	w.options.Addons.Cache = cache
	w.build()
	if r := w.do(http.MethodGet, "/v1/addons/demo", ""); r.code != http.StatusNotFound || cache.reads.Load() > 0 {
		t.Errorf("status %d with the cache %d reads behind, want 404 and none", r.code, cache.reads.Load())
	}
}

func TestAddonIsReadFromTheCacheWhileKubernetesIsUnavailable(t *testing.T) {
	w, _ := withAddons(t, addon("demo"))
	w.options.Addons.Objects = failingClient{w.cluster, errors.New("connection refused")}
	w.build()
	if r := w.do(http.MethodGet, "/v1/addons/demo", ""); r.code != http.StatusOK || r.field(t, "phase") != "Synced" {
		t.Errorf("%d %s, want the Synced add-on", r.code, r.text)
	}
}
