//go:build verify

package addons_test

import (
	"fmt"
	"strings"
	"time"

	sdkpb "go.temporal.io/api/sdk/v1"
	temporalclient "go.temporal.io/sdk/client"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// definedInGit serves a repository that is polled too rarely to matter, and returns a function that pushes a definition.
func (o operator) definedInGit(fields string) (define func(fields string) (commit string), stopGit func()) {
	definition := func(fields string) string {
		return fmt.Sprintf("{name: %[1]s, namespace: %[1]s, git: {path: chart}, %s}", o.name, fields)
	}
	repo := testutil.NewGitRepo(o.T, map[string]string{
		"addons/a.yaml":            definition(fields),
		"chart/Chart.yaml":         "{apiVersion: v2, name: app, version: 1.0.0}",
		"chart/templates/app.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: {{ required `v is required` .Values.v }} }}",
		"chart/templates/hook.yaml": "{{ if .Values.hook }}{apiVersion: v1, kind: Pod, metadata: {name: hook, annotations: {helm.sh/hook: post-upgrade}}, " +
			"spec: {restartPolicy: Never, containers: [{name: main, image: hook}]}}{{ end }}",
	})
	server := repo.Serve()
	o.gitSync(repo, addons.GitSyncSpec{Repo: server.URL, Interval: &metav1.Duration{Duration: time.Hour}})

	define = func(fields string) string {
		return repo.Push("Change it", map[string]string{"addons/a.yaml": definition(fields)})
	}

	return define, server.Close
}

func (o operator) workflowID() string {
	return wire.AddonID(wire.AddonRef{Name: o.name, UID: o.field(addonKind, o.name, "metadata", "uid")})
}

// updateSync sends the update without a hash, and returns its reply or its error.
func (o operator) updateSync(temporal temporalclient.Client) (answer string) {
	update, err := temporal.UpdateWorkflow(o.Context(), temporalclient.UpdateWorkflowOptions{
		WorkflowID: o.workflowID(), UpdateName: wire.UpdateSync, WaitForStage: temporalclient.WorkflowUpdateStageCompleted,
	})
	o.must(err)

	if err := update.Get(o.Context(), &answer); err != nil {
		return "error: " + err.Error()
	}

	return answer
}

func (o operator) awaitApp(want string) {
	o.Helper()
	eventually.Sees(o, "the value "+want, timeout, func() (bool, string) { return o.app() == want, o.app() })
}

func deploysACommitOnRequest(o operator) {
	temporal := o.dialTemporal()
	define, _ := o.definedInGit("values: {v: a}")
	o.awaitApp("a")

	define("values: {v: b}")
	o.must(temporal.SignalWorkflow(o.Context(), o.workflowID(), "", wire.SignalSync, nil))
	o.awaitApp("b")

	commit := define("values: {v: c}")
	first, _, _ := strings.Cut(o.cli("sync", "--wait"), "\n")

	// The chart has not changed, so the status still has the source's first revision.
	if revision := o.field(addonKind, o.name, "status", "revision"); revision != commit && strings.Contains(first, revision) {
		o.Errorf("the answer names another commit than %s: %s", commit, first)
	}

	o.wantEqual("after the command", o.app(), "c")

	o.contains(o.updateSync(temporal), "nothing has changed")
	o.contains(o.cli("sync"), "already in sync")

	if o.warned("SyncRefused", "") {
		o.Error("a request that needed no approval has a warning")
	}

	// A diff deploys no definition.
	define("values: {v: d}")

	out, _ := o.try("diff", o.name) // it fails if no plan is pending
	o.contains(out, "the compared definition is addons/a.yaml@")
	o.wantEqual("after a diff", o.app(), "c")

	define("values: {}")
	o.contains(o.updateSync(temporal), "error: ", "v is required")

	// A retry that fails again is no success either.
	o.contains(o.updateSync(temporal), "error: ", "v is required")
}

func approvesOnlyThePlanThatWaited(o operator) {
	temporal := o.dialTemporal()
	define, stopGit := o.definedInGit("manualSync: true, values: {v: a}")

	eventually.Within(o, "a plan waits", timeout, func() bool { return len(o.planHash()) > len("absent") })
	first := o.planHash()

	// A push replaces the plan that waited, so the request approves neither.
	define("manualSync: true, values: {v: b}")

	answer := o.updateSync(temporal)
	second := o.planHash()
	o.contains(answer, "error: ", "--plan "+second)
	o.awaitEvent("SyncRefused", second)

	if approved := o.field(addonKind, o.name, "spec", "approve"); second == first || strings.Contains(first+second, approved) && approved != "" {
		o.Fatalf("the plans are %s and %s, and spec.approve is %q, want a new plan and no approval", first, second, approved)
	}

	o.contains(o.updateSync(temporal), "approved plan "+second)
	o.awaitApp("b")

	define("manualSync: true, values: {v: c}")

	out, err := o.try("sync", o.name, "--yes")
	o.contains(fmt.Sprint(out, err), "--plan "+o.planHash(), "exit status 1")
	o.wantEqual("after a script has found a new plan", o.app(), "b")

	stopGit()
	o.contains(o.updateSync(temporal), "approved plan ", "may not match git")
}

// readsTheSourceDespiteAnInvalidDefinition has the source in a repository of its own.
func readsTheSourceDespiteAnInvalidDefinition(o operator) {
	source := testutil.NewGitRepo(o.T, map[string]string{"app.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: a}}"})
	definition := fmt.Sprintf("{name: %[1]s, namespace: %[1]s, manualSync: true, git: {repo: %q, path: .}}", o.name, source.Serve().URL)
	g := o.gitSync(testutil.NewGitRepo(o.T, map[string]string{"addons/a.yaml": definition}), addons.GitSyncSpec{Interval: &metav1.Duration{Duration: time.Hour}})

	eventually.Within(o, "a plan waits", timeout, func() bool { return len(o.planHash()) > len("absent") })
	first := o.planHash()

	source.Push("Change it", map[string]string{"app.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: b}}"})
	g.Push("Make a typo", map[string]string{"addons/a.yaml": definition + "["})

	answer := o.updateSync(o.dialTemporal())
	o.contains(answer, "error: ", "may not match git", "--plan "+o.planHash())

	if strings.Contains(answer, first) {
		o.Errorf("the answer names the replaced plan: %s", answer)
	}
}

func creditsNoCommitForSkippingHooks(o operator) {
	// No controller creates the account that the hook's pod needs.
	o.must(o.client.Create(o.Context(), &corev1.ServiceAccount{Namespace: o.name, Name: "default"}))

	define, _ := o.definedInGit("values: {v: a}")
	o.awaitApp("a")

	change := define("values: {v: b, hook: true}")
	o.cli("sync")
	o.await("the hook has started", func(addons.AddonStatus) bool { return o.version("Pod.v1.", "hook") != "absent" })

	define("skipHooks: true, values: {v: b, hook: true}")
	o.cli("sync", "--wait")

	history := o.awaitPhase(addons.PhaseSynced).History
	o.wantEqual("the commit of the update", history[len(history)-1].Commit, change)
}

// failsAnUnhealthyRelease upgrades to a value that a health check rejects, without automatic rollback.
func failsAnUnhealthyRelease(o operator) {
	temporal := o.dialTemporal()
	spec := o.harmChart()
	spec.ManualSync = true
	spec.Remediation = &addons.Remediation{Timeout: "2s"}
	spec.HealthChecks = []addons.HealthCheck{{APIVersion: "v1", Kind: "ConfigMap", Failed: "data.v == 'bad'", Current: "true"}}
	o.reconciled(o.create(spec), addons.PhaseOutOfSync)
	o.cli("sync", "--wait")

	o.values("v: bad", addons.PhaseOutOfSync)

	out, err := o.try("sync", o.name, "--wait")
	o.contains(fmt.Sprint(out, err), "not healthy in time: Degraded", "exit status 1")
	localtest.ExpectOperations(o.T, temporal, o.workflowID(), "sync Completed, sync Failed")

	s := o.awaitPhase(addons.PhaseSynced)
	o.wantEqual("the releases", fmt.Sprint(s.Releases[0].Health, " ", s.Releases[1].Health, " ", s.Releases[1].Outcome), "Healthy Unhealthy Succeeded")
	o.contains(o.cli("releases"), "Unhealthy")
	o.contains(o.updateSync(temporal), "nothing has changed; Degraded")
	o.cli("sync", "--wait-for-writes")

	// The release recovers without another sync.
	o.patchAddon(`{"spec":{"healthChecks":null}}`)
	o.await("the release is recorded as healthy", func(s addons.AddonStatus) bool {
		return len(s.Releases) == 2 && s.Releases[1].Health == addons.ReleaseHealthy
	})

	o.cli("rollback", "--to-revision", "1", "--yes")
	eventually.Sees(o, "the hint says what an approval would do", timeout, func() (bool, string) {
		var metadata sdkpb.WorkflowMetadata

		answer, err := temporal.QueryWorkflow(o.Context(), o.workflowID(), "", "__temporal_workflow_metadata")
		if err == nil {
			err = answer.Get(&metadata)
		}

		return strings.Contains(metadata.GetCurrentDetails(), "reapplies the release that was rolled back"), fmt.Sprint(metadata.GetCurrentDetails(), err)
	})
}
