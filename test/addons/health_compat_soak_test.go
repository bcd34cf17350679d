//go:build soak

package addons_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

const (
	routedApp = `---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: httproutes.gateway.networking.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}},
  spec: {group: gateway.networking.k8s.io, scope: Namespaced, names: {plural: httproutes, kind: HTTPRoute}, versions: [
    {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: shop, labels: {version: %s}}, spec: {parentRefs: [{name: %s}]}}`
	idleClaim = `---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: example.com/disk, volumeBindingMode: WaitForFirstConsumer}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, labels: {version: %s}},
  spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`
)

// TestSoakCompatNewHealthRulesApplyNothing upgrades from 0.7.0 beside a refused route, an unbound claim with a dependent,
// and an outage.
func TestSoakCompatNewHealthRulesApplyNothing(t *testing.T) {
	t.Parallel()
	compat.Only(compat.V070).Run(t, checkNewHealthRules)
}

func checkNewHealthRules(t *testing.T, release compat.Release) {
	s := newStage(t, localtest.Program(t, release.Program()), "5s")
	p := &pipeline{T: t, repo: t.TempDir(), staging: s}
	s.run("git", "init", "-b", "main", p.repo)

	settings := map[string]string{"route": "", "claim": "", "web": "", "dependent": "dependsOn: [{name: claim}],"}
	for name, extra := range settings {
		p.write("staging/"+name+".yaml", "{name: %s, namespace: default, git: {path: %[1]s}, %s remediation: {rollback: true, timeout: 5s}}", name, extra)
	}

	push := func(version, parent string) {
		p.write("route/all.yaml", routedApp, version, parent)
		p.write("claim/all.yaml", idleClaim, version)
		p.commit()
	}

	p.writeWorkload("Deployment", "web", "", "v1", "a")
	p.writeWorkload("Deployment", "dependent", "", "v1", "a")
	push("v1", "edge")
	s.must(s.client.Create(t.Context(), &addons.GitSync{
		ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{Repo: p.repo, Path: "staging", Interval: &metav1.Duration{Duration: 3 * time.Second}},
	}))

	synced := func(st *addons.AddonStatus) bool { return st.Phase == addons.PhaseSynced }
	degraded := func(st *addons.AddonStatus) bool { return synced(st) && st.Health.Status == addons.HealthDegraded }

	s.awaitAddon("claim", "Synced", synced)
	s.awaitAddon("web", "Ready", (*addons.AddonStatus).Ready)
	s.awaitAddon("route", "Ready", (*addons.AddonStatus).Ready)
	s.run("kubectl", "-n", "default", "patch", "httproute/shop", "--subresource=status", "--type=merge", "-p",
		`{"status":{"parents":[{"conditions":[{"type":"Accepted","status":"False"}]}]}}`)

	s.restartWith(localtest.Fairlead(t))
	s.setBroken("web", true)
	s.awaitAddon("route", "Degraded", degraded)
	web := s.awaitAddon("web", "Degraded", degraded)

	time.Sleep(10 * time.Second) // the workflow continues as new after it has written the status

	events := s.historyOf(web)

	time.Sleep(30 * time.Second)

	if now := s.historyOf(web); now != events {
		t.Errorf("a lasting outage moved the history from %s to %s, want no event", events, now)
	}

	for name, syncs := range map[string]int{"route": 1, "claim": 1, "web": 1, "dependent": 0} {
		s.awaitAddon(name, "not synced again", func(st *addons.AddonStatus) bool { return len(st.History) == syncs })
	}

	push("v2", "edge")
	s.awaitAddon("dependent", "Ready", (*addons.AddonStatus).Ready)
	s.awaitAddon("route", "upgraded", func(st *addons.AddonStatus) bool { return degraded(st) && len(st.Releases) == 2 })

	push("v2", "other")
	s.awaitAddon("route", "rolled back by one release", func(st *addons.AddonStatus) bool { return st.Rollback != nil && st.Rollback.Revision == 2 })
}

func (s *stage) restartWith(binary string) {
	s.binary = binary

	for component := range s.arguments {
		s.kill(component)
		s.launch(component)
	}
}
