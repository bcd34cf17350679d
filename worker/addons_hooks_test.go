package worker_test

import (
	"net/http"
	"strings"
	"sync"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// job returns the manifest of a hook. There is no Job controller, so it runs until completeJob or failJob.
func job(name, event string) string {
	return "apiVersion: batch/v1\nkind: Job\nmetadata: {name: " + name + `, namespace: NS, annotations: {helm.sh/hook: ` + event + `}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: example/none}]}}}
---
`
}

// awaitJob waits for an unfinished Job in the add-on's namespace.
func (w *addonWorld) awaitJob(o *addons.Addon, name string) *batchv1.Job {
	w.t.Helper()
	live := &batchv1.Job{}
	eventually.Until(w.t, "Job "+o.Name+"/"+name+" exists and is unfinished", func() bool {
		err := w.live.Get(w.t.Context(), client.ObjectKey{Namespace: o.Name, Name: name}, live)
		return err == nil && len(live.Status.Conditions) == 0
	})
	return live
}

// hasJob reports whether the Job exists in the add-on's namespace.
func (w *addonWorld) hasJob(o *addons.Addon, name string) bool {
	w.t.Helper()
	err := w.live.Get(w.t.Context(), client.ObjectKey{Namespace: o.Name, Name: name}, &batchv1.Job{})
	w.must(client.IgnoreNotFound(err))
	return err == nil
}

// completeJob waits for a Job and marks it successful, as the Job controller would.
func (w *addonWorld) completeJob(o *addons.Addon, name string) {
	w.t.Helper()
	w.finishJob(o, name, batchv1.JobStatus{Succeeded: 1}, batchv1.JobSuccessCriteriaMet, batchv1.JobComplete)
}

// failJob waits for a Job and marks it failed.
func (w *addonWorld) failJob(o *addons.Addon, name string) {
	w.t.Helper()
	w.finishJob(o, name, batchv1.JobStatus{Failed: 1}, batchv1.JobFailureTarget, batchv1.JobFailed)
}

func (w *addonWorld) finishJob(o *addons.Addon, name string, status batchv1.JobStatus, conditions ...batchv1.JobConditionType) {
	w.t.Helper()
	live, now := w.awaitJob(o, name), metav1.NewTime(time.Now())
	status.StartTime = &now
	if status.Succeeded > 0 {
		status.CompletionTime = &now
	}
	for _, c := range conditions {
		status.Conditions = append(status.Conditions, batchv1.JobCondition{Type: c, Status: corev1.ConditionTrue, LastTransitionTime: now})
	}
	live.Status = status
	w.must(w.live.Status().Update(w.t.Context(), live))
}

// jobCounter counts the Jobs that add-ons have created, by namespace.
type jobCounter struct {
	mu          sync.Mutex
	byNamespace map[string]int
}

func (j *jobCounter) before(r *http.Request) {
	rest, is := strings.CutPrefix(r.URL.Path, "/apis/batch/v1/namespaces/")
	namespace, jobs, _ := strings.Cut(rest, "/")
	if is && jobs == "jobs" && r.Method == http.MethodPost && r.URL.Query().Get("dryRun") == "" {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.byNamespace[namespace]++
	}
}

func (j *jobCounter) count(namespace string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.byNamespace[namespace]
}
