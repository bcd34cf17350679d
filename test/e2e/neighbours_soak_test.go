//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	folderAddon = `{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s}, spec: {namespace: good, source: {git: {repo: %q, path: %s}}, %s}}`

	// timedRuns is the number of runs of which a task's time is the median.
	timedRuns = 5
)

// TestSoakBadNeighboursTimed makes all mistakes at once, and times the work of a team that has made none.
func TestSoakBadNeighboursTimed(t *testing.T) {
	n := newNeighbourhood(t)

	var (
		instances []string
		usual     []taskTime
	)

	n.step("with the mistakes", func() {
		n.startComponents()
		n.createObjectsToDamage()
		n.createReady("Proxy", "leaving", "left-behind", "provider: process")
		n.createReady("Proxy", "good", "leased", "provider: process, attributes: {team: good}")
		instances = n.processes()
		usual = n.timeTasks()

		n.makeMistakes()
		n.check(usual, instances)
	})

	n.step("after a restart", func() {
		n.startComponents()
		n.check(usual, instances)
	})
}

// TestSoakCompatUnreadableObjects upgrades an installation that two objects have stopped.
func TestSoakCompatUnreadableObjects(t *testing.T) {
	t.Parallel()

	compat.Only(compat.V080).Run(t, func(t *testing.T, release compat.Release) {
		s := newStack(t)
		s.program = localtest.Program(t, release.Program())
		s.start()
		s.createReady("Proxy", "default", "typo", "provider: process")
		instances := s.processes()
		s.createReady("Proxy", "default", "old", "provider: process")

		// The release's own schemas admit these.
		s.kubectl("patch", "proxy/typo", "--type=merge", "-p", `{"spec":{"kubernetes":{"resources":{"limits":{"cpu":"1e1.5"}}}}}`)
		s.createObject(crawlObject, "ProxyPool", "default", "typo", "replicas: 1, maxSurge: 3000000000, template: {spec: {provider: process}}")
		s.kubectl("delete", "proxy/old", "--wait=false")
		s.createObject(crawlObject, "ProxyPool", "default", "new", "replicas: 1, template: {spec: {provider: process}}")
		s.stop()

		s.program = program
		s.start()
		s.awaitMigration()
		s.kubectl("wait", "--for=delete", "--timeout=2m", "proxy/old")

		lease, _ := s.acquire(`{"selector":{"pool":"new"}}`)
		s.release(lease)
		s.kubectl("delete", "--timeout=2m", "proxypool/new")

		if got := s.processes(); !slices.Equal(got, instances) {
			t.Errorf("instances = %v, want that of the unreadable Proxy, %v", got, instances)
		}

		s.kubectl("delete", "--timeout=2m", "proxy/typo", "proxypool/typo")

		if left := s.processes(); len(left) > 0 {
			t.Errorf("instances after the deletion = %v, want none", left)
		}
	})
}

func (s *stack) createReady(kind, namespace, name, spec string) {
	s.t.Helper()
	s.createObject(crawlObject, kind, namespace, name, spec)
	s.kubectl("-n", namespace, "wait", "--for=condition=Ready", "--timeout=2m", kind+"/"+name)
}

// neighbourhood is an installation that watches the namespaces of three teams. As with the chart, its access to each comes
// from a RoleBinding in that namespace.
type neighbourhood struct {
	*stack

	limited         *rest.Config
	repo, providers string
	created         int
}

func newNeighbourhood(t *testing.T) *neighbourhood {
	t.Helper()

	// The test changes the CRDs, so it needs a control plane of its own.
	dir := t.TempDir()

	group, err := child.NewGroup(filepath.Join(dir, "processes"))
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = group.Stop(context.WithoutCancel(t.Context())) })

	plane, err := testcluster.Start(t.Context(), group, dir, localtest.Dir(t))
	if err != nil {
		t.Fatal(err)
	}

	n := &neighbourhood{stack: newStackOnSharedTemporal(t), limited: rest.CopyConfig(plane.Config), providers: filepath.Join(dir, "providers.yaml")}
	n.kubeconfig = localtest.Kubeconfig(t, plane.Config)
	n.limited.Impersonate.UserName = "fairlead"

	err = errors.Join(
		os.MkdirAll(n.dir, 0o700),
		os.WriteFile(n.providers, fmt.Appendf(nil, "providers: [{name: process, type: process, process: {stateDir: %q}}]", proxiesDir(n.dir)), 0o600),
		tokenstore.EnsureOperatorToken(filepath.Join(n.dir, "tokens.yaml"), filepath.Join(n.dir, "operator.token")),
	)
	if err != nil {
		t.Fatal(err)
	}

	site := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(site.Close)
	n.echo = site.URL

	n.kubectl("apply", "-f", "deploy/rbac")
	n.createObject(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: shared}, rules: [
		{apiGroups: ["", apps, batch, autoscaling, rendimiento.ai, apiextensions.k8s.io, apiregistration.k8s.io, coordination.k8s.io,
			events.k8s.io, rbac.authorization.k8s.io], resources: ["*"], verbs: ["*"]},
		{apiGroups: [crawl.example.com], resources: [providerhealth, providerhealth/status], verbs: ["*"]}]}`)
	n.kubectl("create", "clusterrolebinding", "shared", "--clusterrole=shared", "--user=fairlead")
	n.kubectl("create", "namespace", "good")
	n.kubectl("create", "namespace", "leaving")

	for _, namespace := range []string{"default", "good", "leaving"} {
		n.kubectl("-n", namespace, "create", "rolebinding", "fairlead", "--clusterrole=cluster-admin", "--user=fairlead")
	}

	n.repo = testutil.NewGitRepo(t, map[string]string{
		"chart/Chart.yaml":          "{apiVersion: v2, name: chart, version: 1.0.0}",
		"chart/templates/a.yaml":    `{apiVersion: v1, kind: ConfigMap, metadata: {name: "{{ .Release.Name }}"}}`,
		"loop/Chart.yaml":           "{apiVersion: v2, name: loop, version: 1.0.0}",
		"loop/templates/a.yaml":     "{{ range until 100000 }}{{ range until 100000 }}{{ end }}{{ end }}",
		"folder/kustomization.yaml": "resources: [a.yaml]",
		"folder/a.yaml":             "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: b}}",
	}).Serve().URL

	return n
}

// startComponents runs the API, the worker and the starter until the step ends. Each must then exit on SIGTERM.
func (n *neighbourhood) startComponents() {
	launch := func(name string, flags ...string) {
		flags = append(flags, "--namespace=default,good,leaving", "--only=proxies,addons")
		launchComponent(n.t, name, n.limited, n.temporalAddress, n.temporalNamespace, flags...)
	}

	launch("api", "--http-address", strings.TrimPrefix(n.http, "http://"), "--tokens", filepath.Join(n.dir, "tokens.yaml"),
		"--leases", filepath.Join(n.dir, "leases.db"))
	launch("worker", "--providers", n.providers, "--api-url", n.http, "--api-token-file", filepath.Join(n.dir, "operator.token"),
		"--default-probe-url", n.echo, "--cache-dir", filepath.Join(n.dir, "cache"), "--orphan-min-age=1s")
	launch("starter", "--providers", n.providers, "--sweep-interval=5s")
	awaitStatus(n.t, n.http+"/readyz", http.StatusOK)
}

func (n *neighbourhood) check(usual []taskTime, instances []string) {
	for i, got := range n.timeTasks() {
		if got.median > 2*usual[i].median {
			n.t.Errorf("%s took %s, want at most twice the usual %s", got.task, got.median, usual[i].median)
		}
	}

	var status string

	eventually.Sees(n.t, "the status names every culprit", 5*time.Minute, func() (bool, string) {
		status, _ = n.tryFairlead("status")
		culprits := []string{"spec.maxLeases", "spec.maxSurge", "leaving", "loop-1", "loop-2", "growing"}

		return !slices.ContainsFunc(culprits, func(name string) bool { return !strings.Contains(status, name) }), status
	})
	n.t.Log(status)

	if got := n.processes(); !slices.Equal(got, instances) {
		n.t.Errorf("instances = %v, want %v", got, instances)
	}
}

func (n *neighbourhood) makeMistakes() {
	n.storeDamages()

	// This control plane has no namespace controller, so the test deletes what that would.
	n.kubectl("delete", "namespace", "leaving", "--wait=false")
	n.kubectl("-n", "leaving", "delete", "rolebinding/fairlead", "proxy/left-behind", "--wait=false")

	n.createObject(`{apiVersion: v1, kind: ConfigMap, metadata: {namespace: fairlead-system, name: fairlead-starter-api-alerts}, data: {alerts.json: '{"sequence":3,"ale'}}`)

	// Each operation doubles the object.
	operations := make([]string, 30)
	for i := range operations {
		operations[i] = fmt.Sprintf("{op: copy, from: /data, path: /data/x%d}", i)
	}

	n.createObject(folderAddon, "growing", n.repo, "folder", "patches: [{target: {kind: ConfigMap}, patch: '["+strings.Join(operations, ",")+"]'}]")
	n.createObject(folderAddon, "loop-1", n.repo, "loop", "")
	n.createObject(folderAddon, "loop-2", n.repo, "loop", "")
}

type taskTime struct {
	task   string
	median time.Duration
}

// timeTasks runs each of the good team's tasks. They take turns, so that all of them meet the runaway renders.
func (n *neighbourhood) timeTasks() []taskTime {
	install := func(name, path, spec string) {
		n.createObject(folderAddon, name, n.repo, path, spec)
		n.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "radd/"+name)
	}
	createAndDelete := func(kind, name, spec string) {
		n.createReady(kind, "good", name, spec)
		n.kubectl("-n", "good", "delete", "--timeout=2m", kind+"/"+name)
	}
	tasks := []struct {
		name string
		run  func(name string)
	}{
		{"a chart", func(name string) { install(name, "chart", "") }},
		{"a kustomization", func(name string) { install(name, "folder", "kustomize: {namePrefix: "+name+"}") }},
		{"a proxy", func(name string) { createAndDelete("Proxy", name, "provider: process") }},
		{"a pool", func(name string) {
			createAndDelete("ProxyPool", name, "replicas: 2, template: {spec: {provider: process}}")
		}},
		{"100 leases", func(string) {
			for range 100 {
				lease, _ := n.acquire(`{"selector":{"team":"good"}}`)
				n.release(lease)
			}
		}},
	}
	runs := make([][]time.Duration, len(tasks))

	for range timedRuns {
		for i, task := range tasks {
			n.created++
			start := time.Now()

			task.run(fmt.Sprint("good-", n.created))
			runs[i] = append(runs[i], time.Since(start).Round(time.Millisecond))
		}
	}

	times := make([]taskTime, len(tasks))

	for i, task := range tasks {
		n.t.Logf("%s: %v", task.name, runs[i])
		slices.Sort(runs[i])
		times[i] = taskTime{task.name, runs[i][timedRuns/2]}
	}

	return times
}
