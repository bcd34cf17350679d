package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
)

func labelled(h *manifest.Hook) { h.SetLabels(map[string]string{addons.LabelAddon: "shop"}) }

// timeOut runs h with a timeout that has passed, and returns the Jobs of the namespace.
func (w *hookWorld) timeOut(h manifest.Hook, run string, before ...hooks.Ran) []batchv1.Job {
	w.t.Helper()
	ran := hooks.Ran{Hook: h, Run: run, Began: time.Now().Add(-time.Hour)}
	r := &running{done: make(chan struct{})}
	_, r.err = w.Run(w.t.Context(), ran, time.Minute, func(string) {})
	close(r.done)
	w.wantFailure(r, "timed out", "a retry waits for it")
	w.must(w.Failed(w.t.Context(), ran, before))
	var jobs batchv1.JobList
	w.must(w.Client.List(w.t.Context(), &jobs, client.InNamespace(w.namespace)))
	return jobs.Items
}

func TestRetryAfterATimeout(t *testing.T) {
	generated := func(h *manifest.Hook) {
		h.SetName("")
		h.SetGenerateName("migrate-")
	}
	for name, change := range map[string]func(*manifest.Hook){"name": labelled, "generateName": generated} {
		t.Run("waits for the Job with a "+name, func(t *testing.T) {
			w := newHookWorld(t)
			h := w.job("migrate", labelled, change, policies(manifest.HookSucceeded, manifest.HookFailed))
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
		w := newHookWorld(t)
		h := w.job("migrate", labelled)
		first := w.timeOut(h, "a/pre-upgrade/0/0")[0]
		w.status(h, failed)
		second := w.timeOut(h, "a/pre-upgrade/0/1")[0]
		if third := w.timeOut(h, "b/pre-upgrade/0/1")[0]; first.UID == second.UID || second.UID == third.UID {
			t.Errorf("UIDs = %s, %s, %s; want three Jobs", first.UID, second.UID, third.UID)
		}
	})
}

// migration runs a ServiceAccount hook and a Job that outlasts its timeout, in sync "a". It returns both hooks, and the
// UID of the account.
func (w *hookWorld) migration(all ...manifest.DeletePolicy) (account, job manifest.Hook, uid types.UID) {
	w.t.Helper()
	account = w.hook("{apiVersion: v1, kind: ServiceAccount, metadata: {name: migrate}}", labelled, policies(all...))
	job = w.job("migrate", labelled, policies(all...))
	w.Event = []manifest.Hook{account, job}
	uid = w.support(account, "a/pre-upgrade/0/0")
	w.timeOut(job, "a/pre-upgrade/1/0", hooks.Ran{Hook: account, Run: "a/pre-upgrade/0/0"})
	if w.live(account) == nil || w.live(job) == nil {
		w.t.Fatal("the cleanup after the timeout deleted the Job or its ServiceAccount")
	}
	return account, job, uid
}

// support runs a hook that is not a Job, and returns the UID of its object.
func (w *hookWorld) support(h manifest.Hook, run string) types.UID {
	w.t.Helper()
	_, err := w.run(h, run, time.Hour).result()
	w.must(err)
	return w.live(h).GetUID()
}

// addPod creates a pod of a Job.
func (w *hookWorld) addPod(job manifest.Hook, name, status string) {
	w.t.Helper()
	pod := w.pod(name)
	pod.SetLabels(map[string]string{"batch.kubernetes.io/controller-uid": string(w.live(job).GetUID())})
	w.must(w.Client.Create(w.t.Context(), pod.Unstructured))
	w.status(pod, status)
}

func TestRetryRetainsTheAccountOfARunningJob(t *testing.T) {
	for _, all := range [][]manifest.DeletePolicy{
		{manifest.BeforeHookCreation, manifest.HookSucceeded}, {manifest.HookSucceeded, manifest.HookFailed},
	} {
		t.Run(fmt.Sprint("until it succeeds, with ", all), func(t *testing.T) {
			w := newHookWorld(t)
			account, job, first := w.migration(all...)
			if uid := w.support(account, "a/pre-upgrade/0/1"); uid != first {
				t.Fatalf("UID of the account = %s, want the first, %s", uid, first)
			}
			w.status(job, completed)
			w.must(w.Succeeded(t.Context(), []hooks.Ran{{Hook: account, Run: "a/pre-upgrade/0/1"}, {Hook: job, Run: "a/pre-upgrade/1/1"}}))
			if w.live(account) != nil || w.live(job) != nil {
				t.Error("the Job or its account was retained despite hook-succeeded")
			}
		})
		t.Run(fmt.Sprint("until it fails, with ", all), func(t *testing.T) {
			w := newHookWorld(t)
			account, job, first := w.migration(all...)
			w.status(job, failed)
			failedJob := w.live(job).GetUID()
			if w.support(account, "a/pre-upgrade/0/1") == first || w.timeOut(job, "a/pre-upgrade/1/1")[0].UID == failedJob {
				t.Error("the failed Job or its account was not recreated")
			}
		})
	}
}

func TestNewSyncWaitsForARunningJob(t *testing.T) {
	const crashed = `{phase: Failed, containerStatuses: [{name: main, image: i, imageID: i, ready: false, restartCount: 0, state: {terminated: {exitCode: 3}}}]}`
	for _, replaced := range []string{"the account", "the Job", "the account of a renamed Job"} {
		t.Run("before it replaces "+replaced, func(t *testing.T) {
			w := newHookWorld(t)
			h, job, _ := w.migration(manifest.HookSucceeded, manifest.HookFailed)
			switch replaced {
			case "the Job":
				h = job
			case "the account of a renamed Job":
				w.Event[1] = w.job("migrate-2", labelled)
			}
			w.addPod(job, "first-try", crashed)
			w.addPod(job, "second-try", "{phase: Running}")
			first := w.live(h).GetUID()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, err := w.Run(ctx, hooks.Ran{Hook: h, Run: "b/pre-upgrade/0/0"}, time.Hour, func(state string) {
				if uid := w.live(h).GetUID(); uid == first {
					w.status(job, completed)
					w.progress = append(w.progress, state)
				} else {
					cancel() // the new Job has started
				}
			})
			if err != nil && ctx.Err() == nil || w.live(h).GetUID() == first || len(w.progress) == 0 || !strings.Contains(w.progress[0], "earlier sync") {
				t.Errorf("error %v, progress %q; want a wait for the earlier sync, and then a new object", err, w.progress)
			}
		})
	}
	t.Run("but not for one whose pod cannot start", func(t *testing.T) {
		w := newHookWorld(t)
		account, job, first := w.migration(manifest.BeforeHookCreation)
		w.addPod(job, "pending", `{phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]}`)
		if w.support(account, "b/pre-upgrade/0/0") == first {
			t.Error("the account was not recreated")
		}
	})
}

func TestTimeoutSaysWhyAJobHasNoPod(t *testing.T) {
	w := newHookWorld(t)
	h := w.job("migrate", labelled)
	job := w.timeOut(h, "a/pre-upgrade/0/0")[0]
	w.must(w.Client.Create(t.Context(), &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: w.namespace, Name: "migrate.1"},
		InvolvedObject: corev1.ObjectReference{Kind: "Job", Namespace: w.namespace, Name: job.Name, UID: job.UID},
		Reason:         "FailedCreate", Message: `Error creating: pods "migrate-x7k2p" is forbidden: exceeded quota: c4nary`,
	}))
	w.wantFailure(w.run(h, "a/pre-upgrade/0/1", 0), "; a pod cannot be created: exceeded quota: ***")
}

func TestTimeoutNamesAFailingProbe(t *testing.T) {
	w := newHookWorld(t)
	h := w.job("migrate", labelled)
	job := w.timeOut(h, "a/pre-upgrade/0/0")[0]

	pod := w.hook(`{apiVersion: v1, kind: Pod, metadata: {name: migrate-1}, spec: {automountServiceAccountToken: false,
  containers: [{name: main, image: i, readinessProbe: {tcpSocket: {port: 80}}}]}}`)
	pod.SetLabels(map[string]string{"batch.kubernetes.io/controller-uid": string(job.UID)})
	w.must(w.Client.Create(t.Context(), pod.Unstructured))
	w.status(pod, `{phase: Running, containerStatuses: [{name: main, image: i, imageID: i, ready: false, restartCount: 0, state: {running: {startedAt: `+now+`}}}]}`)

	w.wantFailure(w.run(h, "a/pre-upgrade/0/1", 0), "; container main fails its readiness probe")
}
