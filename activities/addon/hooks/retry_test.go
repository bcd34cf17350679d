package hooks_test

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/hooks"
	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/eventually"
)

// timeOut runs h with a timeout that has passed, and returns the Jobs of the namespace.
func (w *world) timeOut(h manifest.Hook, run string) []batchv1.Job {
	w.t.Helper()
	ran := hooks.Ran{Hook: h, Run: run, Began: time.Now().Add(-time.Hour)}
	r := &running{done: make(chan struct{})}
	_, r.err = w.Run(w.t.Context(), ran, time.Minute, func(string) {})
	close(r.done)
	w.wantFailure(r, "timed out", "a retry waits for it")
	w.must(w.Failed(w.t.Context(), ran, nil))
	var jobs batchv1.JobList
	w.must(w.Client.List(w.t.Context(), &jobs, client.InNamespace(w.namespace)))
	return jobs.Items
}

func TestRetryAfterATimeout(t *testing.T) {
	labelled := func(h *manifest.Hook) { h.SetLabels(map[string]string{addons.LabelAddon: "shop"}) }
	generated := func(h *manifest.Hook) {
		h.SetName("")
		h.SetGenerateName("migrate-")
	}
	for name, change := range map[string]func(*manifest.Hook){"name": labelled, "generateName": generated} {
		t.Run("waits for the Job with a "+name, func(t *testing.T) {
			w := newWorld(t)
			h := w.job("migrate", labelled, change, policies(manifest.BeforeHookCreation, manifest.HookSucceeded))
			first := w.timeOut(h, "a/pre-upgrade/0/0")[0]
			if jobs := w.timeOut(h, "a/pre-upgrade/0/1"); len(jobs) != 1 || jobs[0].UID != first.UID {
				t.Fatalf("Jobs after the retry = %v, want only the first", jobs)
			}
			job := w.job(first.Name)
			w.status(job, completed)
			_, err := w.run(h, "a/pre-upgrade/0/2", time.Minute).result()
			w.must(err)
			w.must(w.Succeeded(t.Context(), []hooks.Ran{{Hook: h, Run: "a/pre-upgrade/0/2"}}))
			if w.live(job) != nil {
				t.Error("the Job was retained despite hook-succeeded")
			}
		})
	}
	t.Run("replaces a failed Job, and the Job of another sync", func(t *testing.T) {
		w := newWorld(t)
		h := w.job("migrate", labelled)
		first := w.timeOut(h, "a/pre-upgrade/0/0")[0]
		w.status(h, failed)
		second := w.timeOut(h, "a/pre-upgrade/0/1")[0]
		if third := w.timeOut(h, "b/pre-upgrade/0/1")[0]; first.UID == second.UID || second.UID == third.UID {
			t.Errorf("UIDs = %s, %s, %s; want three Jobs", first.UID, second.UID, third.UID)
		}
	})
}

func TestNewSyncWaitsForARunningJob(t *testing.T) {
	w := newWorld(t)
	h := w.job("migrate", func(h *manifest.Hook) { h.SetLabels(map[string]string{addons.LabelAddon: w.Addon}) })
	first := w.timeOut(h, "a/pre-upgrade/0/0")[0]
	w.status(h, "{startTime: "+now+", active: 1}")
	r := w.run(h, "b/pre-upgrade/0/0", time.Hour)
	eventually.Until(t, "the new sync reports its wait", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return strings.Contains(strings.Join(w.progress, "\n"), "earlier sync")
	})
	if uid := w.live(h).GetUID(); uid != first.UID {
		t.Fatalf("UID = %s, want that of the running Job, %s", uid, first.UID)
	}
	w.status(h, completed)
	eventually.Until(t, "the Job is replaced", func() bool {
		live := w.live(h)
		return live != nil && live.GetUID() != first.UID
	})
	w.status(h, completed)
	_, err := r.result()
	w.must(err)
}
