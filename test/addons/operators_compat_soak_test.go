//go:build soak

package addons_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

// operatedApp takes the name of its API group, and a version.
const operatedApp = `---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: stores.%[1]s.example.com},
  spec: {group: %[1]s.example.com, scope: Namespaced, names: {plural: stores, kind: Store}, versions: [
    {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
---
{apiVersion: %[1]s.example.com/v1, kind: Store, metadata: {name: main}, spec: {version: %[2]s}}`

// TestSoakCompatInferredHealthAppliesAndBlocksNothing upgrades from 0.8.0 beside resources that it has just installed and
// calls healthy: a pending one, a failed one and a route without a Gateway. It then changes them.
func TestSoakCompatInferredHealthAppliesAndBlocksNothing(t *testing.T) {
	t.Parallel()
	compat.Only(compat.V080).Run(t, checkInferredHealth)
}

func checkInferredHealth(t *testing.T, release compat.Release) {
	s := newStage(t, localtest.Program(t, release.Program()), "5s")
	p := &pipeline{T: t, repo: t.TempDir(), staging: s}
	s.run("git", "init", "-b", "main", p.repo)

	names := []string{"pending", "failed", "slow", "route"}
	for _, name := range names {
		p.write("staging/"+name+".yaml", "{name: %s, namespace: default, git: {path: %[1]s}, remediation: {rollback: true, timeout: 5s}}", name)
	}

	push := func(version string) {
		for _, name := range names[:3] {
			p.write(name+"/all.yaml", operatedApp, name, version)
		}

		p.write("route/all.yaml", routedApp, version, "edge-"+version)
		p.commit()
	}
	report := func(name, status string) {
		object := "stores." + name + ".example.com/main"
		if name == "route" {
			object = "httproute/shop"
		}

		s.run("kubectl", "-n", "default", "patch", object, "--subresource=status", "--type=merge", "-p", "status: {"+status+"}")
	}

	push("v1")
	s.must(s.client.Create(t.Context(), &addons.GitSync{
		ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{Repo: p.repo, Path: "staging", Interval: &metav1.Duration{Duration: 3 * time.Second}},
	}))

	for _, name := range names {
		s.awaitAddon(name, "Ready", (*addons.AddonStatus).Ready)
	}

	report("pending", "phase: Pending")
	report("failed", "state: Error")
	report("slow", "phase: Ready, observedGeneration: 1")
	report("route", "parents: []")

	// The failure shows, and the progress holds no dependent.
	s.restartWith(localtest.Fairlead(t))
	s.awaitAddon("failed", "Degraded", func(st *addons.AddonStatus) bool { return st.Health.Status == addons.HealthDegraded })
	p.write("staging/dependent.yaml", "{name: dependent, namespace: default, git: {path: dependent}, dependsOn: [{name: pending}, {name: route}]}")
	p.writeWorkload("Deployment", "dependent", "", "v1", "a")
	p.commit()
	s.awaitAddon("dependent", "Ready", (*addons.AddonStatus).Ready)

	for _, name := range names {
		s.awaitAddon(name, "not synced again", func(st *addons.AddonStatus) bool { return len(st.History) == 1 && st.Ready() == (name != "failed") })
	}

	// A change stays unfinished until its operator reports success.
	push("v2")

	for _, name := range names {
		s.awaitAddon(name, "unfinished", func(st *addons.AddonStatus) bool {
			return st.Phase == addons.PhaseError && strings.Contains(st.Message, "not rolled back")
		})
		report(name, "phase: Ready, state: Created, observedGeneration: 2, parents: [{conditions: [{type: Accepted, status: 'True'}]}]")
	}

	for _, name := range names {
		s.awaitAddon(name, "upgraded", func(st *addons.AddonStatus) bool { return st.Ready() && len(st.Releases) == 2 && st.LastHealthy() == 2 })
	}
}
