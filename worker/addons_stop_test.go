package worker_test

import (
	"context"
	"strings"
	"testing"

	enumspb "go.temporal.io/api/enums/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
)

func TestAStoppingWorkerHandsOverItsWaits(t *testing.T) {
	t.Parallel()

	const (
		guarded = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: guarded, namespace: NS, finalizers: [example.com/guard]}\n---\n"
		// Without a controller, this Job is never healthy.
		migration = "apiVersion: batch/v1\nkind: Job\nmetadata: {name: migration, namespace: NS}\n" +
			"spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: example/none}]}}}\n---\n"
	)

	w := newAddonWorld(t)
	jobs := &jobCounter{byNamespace: map[string]int{}}
	w.before = jobs.before

	first, stop := context.WithCancel(t.Context())
	defer stop()

	stopped := make(chan error, 1)

	go func() {
		stopped <- worker.Run(first, worker.Options{Temporal: w.temporal, Kubernetes: w.live, Addons: &w.options, Log: localtest.Quiet()})
	}()

	shop := configMapManifest("shop", "blue")
	hooked := w.create(job("first", "pre-install") + shop)
	verified := w.create(shop, func(o *addons.Addon) { o.Spec.Remediation = &addons.Remediation{Rollback: true} })
	pruned := w.create(shop+guarded, func(o *addons.Addon) { o.Spec.Prune = true })
	removed := w.create(guarded)

	for _, o := range []*addons.Addon{verified, pruned, removed} {
		w.await(o, "it is installed", synced)
	}

	w.source.push("c2", map[string]string{verified.Name: shop + migration, pruned.Name: shop})
	w.wake(verified)
	w.wake(pruned)
	w.uninstall(removed)

	operations := map[string]string{}
	for activity, o := range map[string]*addons.Addon{
		wire.ActivityAddonHook: hooked, wire.ActivityAddonVerify: verified, wire.ActivityAddonApply: pruned, wire.ActivityAddonRemove: removed,
	} {
		operations[activity] = w.awaitStarted(o, activity)
	}

	stop()
	w.must(<-stopped)
	w.run()

	w.completeJob(hooked, "first")
	w.completeJob(verified, "migration")

	for _, o := range []*addons.Addon{pruned, removed} {
		w.must(w.live.Patch(t.Context(), w.configMap(o, "guarded"), merge(`{"metadata":{"finalizers":null}}`)))
	}

	for activity, operation := range operations {
		w.must(w.temporal.GetWorkflow(t.Context(), operation, "").Get(t.Context(), nil))

		if handovers, failures := w.countAttempts(operation); handovers != 1 || failures != 0 {
			t.Errorf("%s has %d handovers and %d failed attempts, want 1 and 0", activity, handovers, failures)
		}
	}

	for _, o := range []*addons.Addon{hooked, verified, pruned} {
		w.await(o, "it is Synced", synced)
	}

	w.awaitDeleted(removed)

	if created := jobs.count(hooked.Name); created != 1 {
		t.Errorf("the hook was created %d times, want once", created)
	}
}

// awaitStarted waits until a worker runs the activity, and returns the ID of its operation.
func (w *addonWorld) awaitStarted(o *addons.Addon, activity string) string {
	w.t.Helper()

	var latest addons.Addon

	eventually.Until(w.t, activity+" runs", func() bool {
		w.must(w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), &latest))

		run, err := w.temporal.DescribeWorkflow(w.t.Context(), latest.Status.Operation, "")
		if err != nil || len(run.RawResponse.GetPendingActivities()) != 1 {
			return false
		}

		pending := run.RawResponse.GetPendingActivities()[0]

		return pending.GetActivityType().GetName() == activity && pending.GetState() == enumspb.PENDING_ACTIVITY_STATE_STARTED
	})

	return latest.Status.Operation
}

func (w *addonWorld) countAttempts(operation string) (handovers, failures int) {
	w.t.Helper()

	for history := w.temporal.GetWorkflowHistory(w.t.Context(), operation, "", false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT); history.HasNext(); {
		event, err := history.Next()
		w.must(err)

		switch {
		case strings.Contains(event.GetActivityTaskCompletedEventAttributes().GetResult().String(), "stillWaiting"):
			handovers++
		case event.GetActivityTaskStartedEventAttributes().GetAttempt() > 1, event.GetActivityTaskFailedEventAttributes() != nil:
			failures++
		}
	}

	return handovers, failures
}
