//go:build soak

package addons_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	temporalclient "go.temporal.io/sdk/client"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakCompatUpgradeDuringHookAndApproval upgrades the worker while one add-on runs a hook, another waits for
// approval, and a third is being uninstalled.
func TestSoakCompatUpgradeDuringHookAndApproval(t *testing.T) {
	compat.Since(compat.V070).ByDefault(compat.V0120, compat.Newest).Run(t, func(t *testing.T, release compat.Release) {
		address, namespace := localtest.Temporal(t)
		temporal := localtest.DialTemporal(t, address, namespace)
		root := clusterEnv(t, localtest.ControlPlane(t)).withTemporal(address, namespace)
		stop := root.start(localtest.Program(t, release.Program()))

		finishApproval := root.subtest(t, "approval-"+string(release)).beginApproval(temporal, release)
		finishHook := root.subtest(t, "hook-"+string(release)).beginHook(temporal, release)
		finishUninstall := root.subtest(t, "uninstall-"+string(release)).beginUninstall(temporal, release)

		stop()
		root.start(localtest.Fairlead(t))

		finishApproval()
		finishHook()
		finishUninstall()
	})
}

// beginHook leaves an add-on waiting for its hook. finish checks that this Job is the only one of that sync.
func (e env) beginHook(temporal temporalclient.Client, release compat.Release) (finish func()) {
	spec := e.repository("argo-hooks")
	created := e.create(spec)
	key := client.ObjectKey{Namespace: e.name, Name: "migrate"}

	var job batchv1.Job

	eventually.Within(e, "the hook runs", timeout, func() bool { return e.client.Get(e.Context(), key, &job) == nil })
	wantEnded := e.trackOperation(temporal, release, wire.WorkflowAddonSync)

	return func() {
		var now batchv1.Job

		e.must(e.client.Get(e.Context(), key, &now))

		if now.UID != job.UID {
			e.Fatalf("the hook's Job has the UID %s, want %s", now.UID, job.UID)
		}

		ran := e.completeJobs()
		s := e.reconciled(created, addons.PhaseSynced)

		if jobs := ran(); jobs != "migrate" || len(s.HookRuns) != 1 || len(s.History) != 1 {
			e.Errorf("Jobs = %q, hooks = %v, history = %v; want one of each", jobs, s.HookRuns, s.History)
		}

		wantEnded()

		e.commitValue(spec, "next")
		e.wantSyncChild(temporal, e.refresh(addons.PhaseSynced))
		e.remove(false)
	}
}

// beginApproval leaves an add-on waiting for the approval of its second plan. finish signals the hash of each plan.
func (e env) beginApproval(temporal temporalclient.Client, release compat.Release) (finish func()) {
	spec := e.repository("web")
	spec.ManualSync = true
	created := e.create(spec)
	old := e.reconciled(created, addons.PhaseOutOfSync).Plan.Hash
	e.commitValue(spec, "unread")
	pending := e.refresh(addons.PhaseOutOfSync).Plan.Hash

	id := wire.AddonID(wire.AddonRef{Name: e.name, UID: string(created.UID)})
	run := compat.Track(e.T, temporal, id)
	signal := func(hash string) {
		e.must(temporal.SignalWorkflow(e.Context(), id, "", wire.SignalSync, map[string]string{"planHash": hash}))
	}

	return func() {
		run.AwaitUpgrade(e.T, temporal, release.RestartsAddons())

		signal(old)
		eventually.Within(e, "a Warning Event reports the refusal", timeout, func() bool {
			var all corev1.EventList

			e.must(e.client.List(e.Context(), &all, client.MatchingFields{"involvedObject.name": e.name, "type": "Warning"}))

			return slices.ContainsFunc(all.Items, func(event corev1.Event) bool { return event.Reason == "SyncRefused" })
		})

		if s := e.refresh(addons.PhaseOutOfSync); s.Plan.Hash != pending || len(s.History) > 0 {
			e.Fatalf("plan = %s, history = %v; want plan %s and no sync", s.Plan.Hash, s.History, pending)
		}

		e.equal("after the signal with the old hash", snapshot{}, e.versions(nil))

		signal(pending)

		applied := e.await("the plan is applied", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced })

		// The operation completes once its release is healthy.
		e.setPods("web", 1, 1)
		e.wantSyncChild(temporal, applied)
		e.wantFields(snapshot{"ConfigMap added .data.value": "unread"})
		e.remove(false)
	}
}

// beginUninstall leaves an uninstall waiting for an object's finalizer. finish removes the finalizer.
func (e env) beginUninstall(temporal temporalclient.Client, release compat.Release) (finish func()) {
	spec := e.repository("web")
	e.commitValue(spec, "blocking")
	e.install(spec)

	blocker := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "added"}}
	e.must(e.client.Patch(e.Context(), blocker, mergePatch(`{"metadata":{"finalizers":["example.com/test"]}}`)))
	e.must(e.client.Patch(e.Context(), e.addon(), mergePatch(`{"metadata":{"annotations":{%q:"true"}}}`, addons.AnnotationUninstall)))
	e.must(e.client.Delete(e.Context(), e.addon()))
	eventually.Within(e, "the uninstall reaches the finalizer", timeout, func() bool {
		e.must(e.client.Get(e.Context(), client.ObjectKeyFromObject(blocker), blocker))
		return blocker.DeletionTimestamp != nil
	})

	wantEnded := e.trackOperation(temporal, release, wire.WorkflowAddonUninstall)

	return func() {
		e.must(e.client.Patch(e.Context(), blocker, mergePatch(`{"metadata":{"finalizers":null}}`)))
		e.delete(e.addon())
		e.equal("after the uninstall", snapshot{}, e.versions(nil))
		wantEnded()
	}
}

// trackOperation finds the add-on's running child workflow. wantEnded checks that this very run completes, or is
// terminated if the upgrade restarts the add-on's workflow. Releases before 0.8.0 ran no child workflows.
func (e env) trackOperation(temporal temporalclient.Client, release compat.Release, workflowType string) (wantEnded func()) {
	if !release.AtLeast(compat.V080) {
		return func() {}
	}

	id := e.await("the status names the operation", func(s addons.AddonStatus) bool { return s.Operation != "" }).Operation
	described, err := temporal.DescribeWorkflow(e.Context(), id, "")
	e.must(err)

	info := described.RawResponse.GetWorkflowExecutionInfo()
	if info.GetType().GetName() != workflowType || info.GetCloseTime() != nil {
		e.Fatalf("workflow %s is a %s %s, want a running %s", id, info.GetStatus(), info.GetType().GetName(), workflowType)
	}

	run := compat.Track(e.T, temporal, id)

	return func() { run.AwaitEnd(e.T, temporal, release.RestartsAddons()) }
}

// commitValue commits a ConfigMap with the given value to an add-on's repository.
func (e env) commitValue(spec addons.AddonSpec, value string) {
	manifest := fmt.Appendf(nil, "{apiVersion: v1, kind: ConfigMap, metadata: {name: added}, data: {value: %s}}", value)
	e.must(os.WriteFile(filepath.Join(spec.Source.Git.Repo, "added.yaml"), manifest, 0o600))
	e.commit(spec.Source.Git.Repo)
}

// wantSyncChild checks that a child workflow did the last sync, and completes.
func (e env) wantSyncChild(temporal temporalclient.Client, s addons.AddonStatus) {
	e.Helper()

	id := s.History[len(s.History)-1].Workflow
	described, err := temporal.DescribeWorkflow(e.Context(), id, "")
	e.must(err)

	info := described.RawResponse.GetWorkflowExecutionInfo()
	if got := info.GetType().GetName(); got != wire.WorkflowAddonSync || info.GetParentExecution() == nil {
		e.Fatalf("workflow %s is a %s with the parent %v, want a child of type %s", id, got, info.GetParentExecution(), wire.WorkflowAddonSync)
	}

	e.must(temporal.GetWorkflow(e.Context(), id, "").Get(e.Context(), nil))
}
