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
	"example.com/fairlead/internal/pkg/eventually"
)

// job is a hook that runs until endJob ends it: there is no controller.
func job(name, event string) string {
	return "apiVersion: batch/v1\nkind: Job\nmetadata: {name: " + name + `, namespace: NS, annotations: {helm.sh/hook: ` + event + `}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: example/none}]}}}
---
`
}

// awaitJob waits until a Job of the add-on's namespace is there that has not ended.
func (w *addonWorld) awaitJob(o *addons.Addon, name string) *batchv1.Job {
	w.t.Helper()
	live := &batchv1.Job{}
	eventually.Until(w.t, "Job "+o.Name+"/"+name+" is there, and has not ended", func() bool {
		err := w.live.Get(w.t.Context(), client.ObjectKey{Namespace: o.Name, Name: name}, live)
		return err == nil && len(live.Status.Conditions) == 0
	})
	return live
}

// hasJob says whether a Job of the add-on's namespace is there.
func (w *addonWorld) hasJob(o *addons.Addon, name string) bool {
	w.t.Helper()
	err := w.live.Get(w.t.Context(), client.ObjectKey{Namespace: o.Name, Name: name}, &batchv1.Job{})
	w.must(client.IgnoreNotFound(err))
	return err == nil
}

// endJob has a Job succeed, as its controller does, once it is there.
func (w *addonWorld) endJob(o *addons.Addon, name string) {
	w.t.Helper()
	w.turnJob(o, name, batchv1.JobStatus{Succeeded: 1}, batchv1.JobSuccessCriteriaMet, batchv1.JobComplete)
}

// failJob has a Job fail, likewise.
func (w *addonWorld) failJob(o *addons.Addon, name string) {
	w.t.Helper()
	w.turnJob(o, name, batchv1.JobStatus{Failed: 1}, batchv1.JobFailureTarget, batchv1.JobFailed)
}

func (w *addonWorld) turnJob(o *addons.Addon, name string, status batchv1.JobStatus, conditions ...batchv1.JobConditionType) {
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

// jobsMade counts the Jobs that add-ons have made, by namespace.
type jobsMade struct {
	mu sync.Mutex
	of map[string]int
}

func (j *jobsMade) before(r *http.Request) {
	rest, is := strings.CutPrefix(r.URL.Path, "/apis/batch/v1/namespaces/")
	namespace, jobs, _ := strings.Cut(rest, "/")
	if is && jobs == "jobs" && r.Method == http.MethodPost && r.URL.Query().Get("dryRun") == "" {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.of[namespace]++
	}
}

func (j *jobsMade) in(namespace string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.of[namespace]
}
