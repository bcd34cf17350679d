package cluster_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
)

func TestResume(t *testing.T) {
	t.Run("a resumed run waits for its existing Job", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		dead, kill := context.WithCancel(t.Context())
		first := make(chan error, 1)
		go func() {
			_, err := w.Run(dead, hooks.Ran{Hook: h, Run: "1"}, time.Minute, func(string) {})
			first <- err
		}()
		w.start(h, "1") // concurrently, as when a worker is wrongly presumed dead
		uid := w.live(h).GetUID()
		kill()
		if err := <-first; err == nil {
			t.Error("a cancelled run reported success")
		}
		w.status(h, completed)
		_, err := w.run(h, "1", time.Minute).result()
		w.must(err)
		if w.live(h).GetUID() != uid {
			t.Error("the hook has run again")
		}
	})
	t.Run("the next run creates a new Job", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		r := w.start(h, "1")
		w.status(h, completed)
		_, err := r.result()
		w.must(err)
		uid := w.live(h).GetUID()
		r = w.start(h, "2")
		if w.live(h).GetUID() == uid {
			t.Error("the previous run's Job was reused")
		}
		w.status(h, completed)
		_, err = r.result()
		w.must(err)
	})
	t.Run("two hooks of one name at one event both run", func(t *testing.T) {
		w := newHookWorld(t)
		first, second := w.job("migrate"), w.job("migrate", policies(manifest.BeforeHookCreation, manifest.HookSucceeded))
		r := w.start(first, "1/pre-install/0")
		w.status(first, completed)
		_, err := r.result()
		w.must(err)
		r = w.start(second, "1/pre-install/1")
		w.status(second, completed)
		_, err = r.result()
		w.must(err)
		w.must(w.Succeeded(t.Context(), []hooks.Ran{{Hook: first, Run: "1/pre-install/0"}, {Hook: second, Run: "1/pre-install/1"}}))
		if w.live(second) != nil {
			t.Error("the second hook's delete policy was not applied")
		}
	})
	t.Run("an existing object is retained without before-hook-creation", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate", policies(manifest.HookSucceeded))
		w.must(w.Client.Create(t.Context(), h.DeepCopy()))
		w.wantFailure(w.run(h, "1", time.Minute), "it exists already", "before-hook-creation")
		if w.live(h) == nil {
			t.Error("it was deleted")
		}
	})
	t.Run("an Argo CD hook replaces the regular Job that it was", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate", labelled, policies(manifest.HookSucceeded))
		h.SetAnnotations(map[string]string{"argocd.argoproj.io/hook": "PreSync"})

		regular := h.DeepCopy()
		w.must(w.Client.Create(t.Context(), regular))

		r := w.start(h, "1")
		w.status(h, completed)

		if _, err := r.result(); err != nil || w.live(h).GetUID() == regular.GetUID() {
			t.Errorf("the hook ended with %v, want it to succeed in a new Job", err)
		}
	})
	t.Run("another add-on's object is retained", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.job("migrate")
		theirs := h.DeepCopy()
		theirs.SetLabels(map[string]string{addons.LabelAddon: "bakery"})
		w.must(w.Client.Create(t.Context(), theirs))
		w.wantFailure(w.run(h, "1", time.Minute), "belongs to add-on bakery")
		if w.live(h) == nil {
			t.Error("it was deleted")
		}
	})
}

func TestTTL(t *testing.T) {
	seconds := func(o *unstructured.Unstructured) int64 {
		n, _, _ := unstructured.NestedInt64(o.Object, "spec", "ttlSecondsAfterFinished")
		return n
	}
	w := newHookWorld(t)
	h := w.job("migrate", ttl(0))
	r := w.start(h, "1")
	if got := seconds(w.live(h)); got < 3600 {
		t.Errorf("the Job's TTL is %d s, so its result could be missed", got)
	}
	w.status(h, completed)
	_, err := r.result()
	w.must(err)
	w.must(w.Succeeded(t.Context(), ran("1", h)))
	if live := w.live(h); live != nil && seconds(live) != 0 { // a controller may have deleted it by now
		t.Errorf("its TTL stays %d s, the chart has 0", seconds(live))
	}
	long := w.job("slow", ttl(86400))
	w.start(long, "1")
	if got := seconds(w.live(long)); got != 86400 {
		t.Errorf("a long TTL became %d", got)
	}
}

// ran returns the executions of hooks in one run.
func ran(run string, all ...manifest.Hook) []hooks.Ran {
	var done []hooks.Ran
	for _, h := range all {
		done = append(done, hooks.Ran{Hook: h, Run: run})
	}
	return done
}

func TestDeletePolicies(t *testing.T) {
	// runHooks runs one hook for each list of policies. The hooks are named a, b and so on.
	runHooks := func(w *hookWorld, all ...[]manifest.DeletePolicy) []manifest.Hook {
		var ran []manifest.Hook
		for i, p := range all {
			h := w.hook("{apiVersion: v1, kind: ConfigMap, metadata: {name: "+string(rune('a'+i))+"}}", policies(p...))
			_, err := w.run(h, "1", time.Minute).result()
			w.must(err)
			ran = append(ran, h)
		}
		return ran
	}
	remaining := func(w *hookWorld, ran []manifest.Hook) string {
		var left string
		for _, h := range ran {
			if w.live(h) != nil {
				left += h.GetName()
			}
		}
		return left
	}
	succeeded := []manifest.DeletePolicy{manifest.HookSucceeded}
	failed := []manifest.DeletePolicy{manifest.HookFailed}
	always := []manifest.DeletePolicy{manifest.HookSucceeded, manifest.HookFailed}
	before := []manifest.DeletePolicy{manifest.BeforeHookCreation}

	t.Run("nothing is deleted before all hooks have run", func(t *testing.T) {
		w := newHookWorld(t)
		if left := remaining(w, runHooks(w, succeeded, always)); left != "ab" {
			t.Errorf("remaining: %q", left)
		}
	})
	t.Run("success deletes the hooks with hook-succeeded", func(t *testing.T) {
		w := newHookWorld(t)
		all := runHooks(w, succeeded, failed, always, before)
		for range 2 {
			w.must(w.Succeeded(t.Context(), ran("1", all...)))
		}
		if left := remaining(w, all); left != "bd" {
			t.Errorf("remaining: %q", left)
		}
	})
	t.Run("a failure applies hook-failed to the hook and hook-succeeded to earlier ones", func(t *testing.T) {
		w := newHookWorld(t)
		all := runHooks(w, succeeded, failed, before, always)
		w.must(w.Failed(t.Context(), ran("1", all...)[3], ran("1", all[:3]...)))
		if left := remaining(w, all); left != "bc" {
			t.Errorf("remaining: %q", left)
		}
		all = runHooks(w, succeeded)
		w.must(w.Failed(t.Context(), ran("1", all...)[0], nil))
		if left := remaining(w, all); left != "a" {
			t.Errorf("remaining after the failure of a hook-succeeded hook: %q", left)
		}
	})
	t.Run("another run's object is retained", func(t *testing.T) {
		w := newHookWorld(t)
		all := runHooks(w, succeeded)
		w.must(w.Succeeded(t.Context(), ran("another", all...)))
		if left := remaining(w, all); left != "a" {
			t.Errorf("remaining: %q", left)
		}
	})
	t.Run("a CRD is never deleted", func(t *testing.T) {
		w := newHookWorld(t)
		h := w.hook(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: hooks.tidy.example.com}
spec:
  group: tidy.example.com
  names: {kind: Hook, plural: hooks}
  scope: Cluster
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`, policies(manifest.HookSucceeded), func(h *manifest.Hook) { h.SetNamespace("") })
		t.Cleanup(func() { w.must(client.IgnoreNotFound(w.Client.Delete(context.Background(), h.DeepCopy()))) })
		_, err := w.run(h, "1", time.Minute).result()
		w.must(err)
		w.must(w.Succeeded(t.Context(), ran("1", h)))
		if w.live(h) == nil || w.live(h).GetAnnotations()[addons.AnnotationHookRun] != "1" {
			t.Error("the definition is gone")
		}
	})
}

func TestTimeoutCountsFromWhenTheRunBegan(t *testing.T) {
	w := newHookWorld(t)
	h := w.job("migrate")
	_, err := w.Run(t.Context(), hooks.Ran{Hook: h, Run: "1", Began: time.Now().Add(-time.Hour)}, 10*time.Minute, func(string) {})
	var failed *hooks.FailedError
	if !errors.As(err, &failed) || !strings.Contains(failed.Why, "timed out after 10m0s") {
		t.Errorf("the error is %v", err)
	}
}
