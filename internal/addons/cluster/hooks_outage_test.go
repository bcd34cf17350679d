package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// noListClient fails to list and watch hooks.
type noListClient struct {
	client.WithWatch

	why error
}

func (b *noListClient) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if _, ok := list.(*unstructured.UnstructuredList); ok {
		return b.why
	}
	return b.WithWatch.List(ctx, list, opts...)
}

func (b *noListClient) Watch(context.Context, client.ObjectList, ...client.ListOption) (watch.Interface, error) {
	return nil, b.why
}

// noReadClient is a noListClient whose Get fails too.
type noReadClient struct{ noListClient }

func (d *noReadClient) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return d.why
}

func TestOutage(t *testing.T) {
	t.Parallel()
	unreachable := errors.New("connection refused")
	forbidden := apierrors.NewForbidden(schema.GroupResource{Group: "batch", Resource: "jobs"}, "migrate", errors.New("no such right"))
	t.Run("a hook that completes during a watch outage succeeds", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		w.Client = &noListClient{w.Client, unreachable}
		r := w.run(h, "1", 10*time.Second)
		eventually.Until(t, "the Job is there", func() bool { return w.live(h) != nil })
		w.status(h, completed)
		_, err := r.result()
		w.must(err)
	})
	t.Run("a read error is not a hook failure", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		w.must(w.Client.Create(t.Context(), h.DeepCopy()))
		w.Client = &noReadClient{noListClient{w.Client, unreachable}}
		_, err := w.run(h, "1", time.Second).result()
		var failed *hooks.FailedError
		if err == nil || errors.As(err, &failed) || !errors.Is(err, unreachable) {
			t.Errorf("error %v", err)
		}
	})
	t.Run("a missing permission is reported at once", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		w.Client = &noListClient{w.Client, forbidden}
		_, err := w.run(h, "1", time.Minute).result()
		var failed *hooks.FailedError
		if !apierrors.IsForbidden(err) || errors.As(err, &failed) {
			t.Errorf("error %v", err)
		}
	})
}

func TestHookEdgeCases(t *testing.T) {
	t.Parallel()
	t.Run("a Job whose TTL is null has none", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate", func(h *manifest.Hook) {
			spec, _ := h.Object.Object["spec"].(map[string]any)
			spec["ttlSecondsAfterFinished"] = nil
		})
		r := w.start(h, "1")
		w.status(h, completed)
		_, err := r.result()
		w.must(err)
	})
	t.Run("one that is suspended says so", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate", func(h *manifest.Hook) {
			spec, _ := h.Object.Object["spec"].(map[string]any)
			spec["suspend"] = true
		})
		w.wantFailure(w.run(h, "1", 10*time.Second), "timed out after 10s", "suspended")
	})
	t.Run("a resumed run recreates a deleted hook", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.hook("{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, finalizers: [example.com/wait]}}")
		_, err := w.run(h, "1", time.Minute).result()
		w.must(err)
		before := w.live(h)
		w.must(w.Client.Delete(t.Context(), before))
		r := w.run(h, "1", time.Minute)
		w.must(w.Client.Patch(t.Context(), before, client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))))
		_, err = r.result()
		w.must(err)
		if live := w.live(h); live == nil || live.GetUID() == before.GetUID() || live.GetDeletionTimestamp() != nil {
			t.Errorf("live %v", live)
		}
		w.must(w.Client.Patch(t.Context(), w.live(h), client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))))
	})
	t.Run("a run must have a name", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		for _, name := range []string{"", "\xff", strings.Repeat("x", 600)} {
			if _, err := w.run(h, name, time.Minute).result(); err == nil || w.live(h) != nil {
				t.Errorf("run %q: %v", name, err)
			}
		}
	})
}
