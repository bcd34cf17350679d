//go:build verify

package e2e

import (
	"strings"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

func TestLostFinalizersAndStalledWorkflows(t *testing.T) {
	t.Parallel()

	s := newStackOnSharedTemporal(t)
	// A sweep must not be what restores a finalizer.
	s.flags = append(s.flags, "--sweep-interval=1h", "--addon-sweep-interval=1h")
	notified := s.startWithReceivers()

	repo := testutil.NewGitRepo(t, map[string]string{"addons/README.md": "none", "app/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app}\n"}).Serve().URL
	s.createObject(crawlObject, "Proxy", "default", "app", "provider: process")
	s.createObject(crawlObject, "ProxyPool", "default", "app", "replicas: 1, template: {spec: {provider: process}}")
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: GitSync, metadata: {name: app}, spec: {repo: %q}}`, repo)
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: app}, spec: {namespace: default, source: {git: {repo: %q, path: app}}}}`, repo)
	s.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "proxy/app", "proxypool/app", "radd/app")

	s.step("a removed finalizer returns", func() {
		for range 2 {
			for _, object := range []string{"proxy/app", "proxypool/app", "radd/app"} {
				s.kubectl("patch", object, "--type=merge", "-p", `{"metadata":{"finalizers":null,"annotations":null}}`)
				s.kubectl("wait", object, "--for=jsonpath={.metadata.finalizers[0]}", "--timeout=1m")
			}
		}
	})
	s.step("a stalled workflow is reported until it is terminated", func() { s.stallAndTerminate(notified) })
}

func (s *stack) stallAndTerminate(notified *receivers) {
	uid := func(kind string) string { return s.kubectl("get", kind, "app", "-o", "jsonpath={.metadata.uid}") }
	addon := wire.AddonID(wire.AddonRef{Name: "app", UID: uid("radd")})
	// No worker knows the type of these runs. TestSoakDowngrade has runs with an unknown plan version, which restart unaided.
	runs := []struct{ subject, id, queue string }{
		{"Addon app", addon, wire.QueueAddons},
		{"Addon app", wire.OperationID(addon, wire.WorkflowAddonSync, 99), wire.QueueAddons},
		{"Proxy default/app", wire.ProxyID(wire.ProxyRef{Namespace: "default", Name: "app", UID: uid("proxy")}), wire.QueueMain},
		{"ProxyPool default/app", wire.PoolID(wire.PoolRef{Namespace: "default", Name: "app", UID: uid("proxypool")}), wire.QueuePools},
		{"GitSync app", wire.GitSyncID(wire.GitSyncRef{Name: "app", UID: uid("gitsync")}), wire.QueueGitSync},
		{"Workflow sweep/later", "sweep/later", wire.QueueMain},
	}
	temporal := s.temporal()

	for _, r := range runs {
		_, err := temporal.ExecuteWorkflow(s.t.Context(), temporalclient.StartWorkflowOptions{
			ID: r.id, TaskQueue: r.queue, WorkflowTaskTimeout: 2 * time.Second, WorkflowIDConflictPolicy: enumspb.WORKFLOW_ID_CONFLICT_POLICY_TERMINATE_EXISTING,
		}, "Later")
		if err != nil {
			s.t.Fatal(err)
		}
	}

	for _, r := range runs {
		command := "temporal workflow terminate --workflow-id " + r.id + " --namespace " + s.temporalNamespace + " --address " + s.temporalAddress

		eventually.Sees(s.t, "the status names "+r.id, 2*time.Minute, func() (bool, string) {
			out, err := s.tryFairlead("status", "--check")

			return err != nil && strings.Contains(out, r.subject+": Workflow stalled") && strings.Contains(out, command), out
		})

		if !strings.HasPrefix(r.id, wire.SweepPrefix) {
			notified.await(s.t, 1, command)
		}
	}

	notified.await(s.t, 1, "unable to find workflow type")

	for _, r := range runs {
		if err := temporal.TerminateWorkflow(s.t.Context(), r.id, "", "test"); err != nil {
			s.t.Fatal(err)
		}
	}

	notified.await(s.t, 4, `"type":"workflow-stalled","resolved":true`)
	eventually.Until(s.t, "the status names no workflow", func() bool { return !strings.Contains(s.fairlead("status"), "Workflow stalled") })
}
