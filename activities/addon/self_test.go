package addon_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const workerAccount = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: worker, namespace: NS}}"

func emptyRole(name string) string {
	return "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: " + name + ", namespace: NS}}"
}

func roleBinding(name, role, account string) string {
	return fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: %s, namespace: NS},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: %s}, subjects: [{kind: ServiceAccount, name: %s, namespace: NS}]}`, name, role, account)
}

// runsIn makes the activities those of a Fairlead with the ServiceAccount "worker" and the Service "temporal".
func (w *world) runsIn(namespace string) {
	w.Previewer.Self = plan.NewInstallation(namespace, "temporal."+namespace+".svc:7233", "system:serviceaccount:"+namespace+":worker")
}

// planned returns the items of a preview that are not unchanged, by the object's name.
func (w *world) planned(p wire.AddonPreview, describe func(plan.Item) string) map[string]string {
	w.t.Helper()

	stored, err := w.Store.Plan(w.t.Context(), w.ref.Name, storage.Digest(p.Plan))
	w.must(err)

	items := map[string]string{}

	for _, item := range stored.Items {
		if item.Action != plan.Unchanged {
			items[item.ID.Name] = strings.ReplaceAll(describe(item), w.ns, "NS")
		}
	}

	return items
}

func TestFairleadDoesNotUninstallItself(t *testing.T) {
	binding := roleBinding("grant", "role", "worker")
	hook := job("last", "pre-delete")
	w := newWorld(t, addons.AddonSpec{}, workerAccount, emptyRole("role"), binding, hook, configMap("a", "blue"))
	w.runsIn(w.ns)
	w.syncOnce()
	w.uninstall()

	claim, err := w.Claim(t.Context(), w.ref)
	w.must(err)

	for _, want := range []string{"ServiceAccount " + w.ns + "/worker", "fairlead addon eject", "helm uninstall", "rendimiento.ai/uninstall-"} {
		if !strings.Contains(claim.Problem, want) {
			t.Errorf("problem = %q, want it to contain %q", claim.Problem, want)
		}
	}

	// Release 0.10.0 began such an uninstall, so its steps may be scheduled without a claim.
	w.status(func(s *addons.AddonStatus) { s.Sync = &addons.SyncProgress{ID: "2", Lifecycle: wire.LifecycleDelete} })
	sets := w.object().Status.Sets
	w.writes.Store(0)

	_, hookErr := w.RunHook(t.Context(), wire.AddonHookInput{Addon: w.ref, Render: sets.Render, Event: "pre-delete", Run: "2/pre-delete/0/0"})
	_, removeErr := w.RemoveObjects(t.Context(), wire.AddonRemoveInput{Addon: w.ref, Inventory: sets.Inventory})

	if !errors.Is(hookErr, outcome.ErrSuperseded) || !errors.Is(removeErr, outcome.ErrSuperseded) || w.writes.Load() != 0 {
		t.Errorf("got the errors %v and %v after %d writes, want refusals and no write", hookErr, removeErr, w.writes.Load())
	}

	// To a Fairlead in another namespace, this is an ordinary add-on.
	w.runsIn("elsewhere")

	if got := w.remove(); got != (wire.AddonRemoved{Deleted: 4}) {
		t.Errorf("another installation removed %+v, want all 4 objects", got)
	}
}

func TestAnUninstallRetainsFairleadsBindings(t *testing.T) {
	binding := roleBinding("grant", "role", "worker")
	w := newWorld(t, addons.AddonSpec{}, emptyRole("role"), binding, configMap("a", "blue"))
	w.runsIn(w.ns)
	w.syncOnce()
	w.uninstall()

	if got := w.remove(); got.Deleted != 1 || w.live(binding) == nil || w.live(emptyRole("role")) == nil {
		t.Errorf("removed %+v, want only the ConfigMap", got)
	}
}

func TestAPruneRetainsWhatFairleadActsThrough(t *testing.T) {
	stays := roleBinding("stays", "still-bound", "worker")
	w := newWorld(t, addons.AddonSpec{Prune: true}, workerAccount, stays, emptyRole("still-bound"),
		roleBinding("old-name", "old-role", "worker"), emptyRole("old-role"), roleBinding("unrelated", "other-role", "api"), emptyRole("other-role"))
	w.runsIn(w.ns)
	w.syncOnce()

	w.source.manifests = []string{stays, roleBinding("new-name", "new-role", "worker"), emptyRole("new-role")}
	p, _ := w.syncOnce()

	const retained = "keep Fairlead needs it to act as ServiceAccount NS/worker"

	want := map[string]string{
		"worker": retained, "old-name": retained, "old-role": retained, "still-bound": retained,
		"new-name": "create ", "new-role": "create ", "unrelated": "prune ", "other-role": "prune ",
	}
	if diff := cmp.Diff(want, w.planned(p, func(i plan.Item) string { return string(i.Action) + " " + i.Note })); diff != "" {
		t.Errorf("plan (-want +got):\n%s", diff)
	}

	if next := w.preview(); next.Writes != 0 || next.Blocked != "" {
		t.Errorf("the next plan has %d writes and is blocked by %q, want neither", next.Writes, next.Blocked)
	}
}

func TestFairleadsBindingIsNeverReplaced(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{ReplacePolicy: addons.ReplaceOnApproval}, roleBinding("grant", "old", "worker"))
	w.runsIn(w.ns)
	w.syncOnce()

	w.source.manifests = []string{roleBinding("grant", "new", "worker")}

	if p := w.preview(); !strings.Contains(p.Blocked, "give the new binding another name") {
		t.Errorf("blocked = %q, want the advice to rename the binding", p.Blocked)
	}
}

const temporalService = "{apiVersion: v1, kind: Service, metadata: {name: temporal, namespace: NS}, spec: {selector: {app: server}, ports: [{port: 7233}]}}"

func appDeployment(name, app, image string, replicas int) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s, namespace: NS}, spec: {replicas: %d, selector: {matchLabels: {name: %[1]s}},
  template: {metadata: {labels: {name: %[1]s, app: %[3]s}}, spec: {containers: [{name: main, image: %[4]s}]}}}}`, name, replicas, app, image)
}

func TestAPlanWarnsIfItStopsItsOwnTemporal(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, temporalService, appDeployment("restarted", "server", "v1", 1), appDeployment("scaled", "server", "v1", 1),
		appDeployment("deleted", "server", "v1", 1), appDeployment("ui", "ui", "v1", 1))
	w.syncOnce()

	w.source.manifests = []string{temporalService, appDeployment("restarted", "server", "v2", 1), appDeployment("scaled", "server", "v1", 2), appDeployment("ui", "ui", "v2", 1)}
	unaware := w.preview()

	w.runsIn(w.ns)
	p, applied := w.syncOnce()

	want := map[string]string{"restarted": "true", "deleted": "true", "scaled": "false", "ui": "false"}
	if diff := cmp.Diff(want, w.planned(p, func(i plan.Item) string { return fmt.Sprint(strings.Contains(i.Warning, "stops the Temporal server")) })); diff != "" {
		t.Errorf("warnings (-want +got):\n%s", diff)
	}

	if p.PlanHash != unaware.PlanHash || !strings.Contains(p.Warning, "stops the Temporal server") {
		t.Errorf("plan %s has the warning %q, want plan %s with a warning", p.PlanHash, p.Warning, unaware.PlanHash)
	}

	if next := w.preview(); !applied.Replan || next.Warning != "" {
		t.Errorf("replan = %v, and the next warning is %q; want a new preview that ends the warning", applied.Replan, next.Warning)
	}
}

func TestOnlyANewChangeThatStopsTemporalNeedsItsHash(t *testing.T) {
	t.Parallel()

	v1 := appDeployment("server", "server", "v1", 1)
	v2 := appDeployment("server", "server", "v2", 1)

	w := newWorld(t, addons.AddonSpec{Prune: true}, temporalService, v1)
	w.runsIn(w.ns)
	first, _ := w.syncOnce()

	asks := map[string]bool{}
	plans := func(name string, manifests ...string) wire.AddonPreview {
		w.source.manifests = append(manifests, temporalService)

		p := w.preview()
		if !strings.Contains(p.Warning, "stops the Temporal server") {
			t.Errorf("%s: warning = %q, want one that the plan stops Temporal", name, p.Warning)
		}

		asks[name] = p.Harmful && strings.Contains(p.Risk, "stops the Temporal server")

		return p
	}

	plans("prune")

	upgrade := plans("upgrade", v2)
	w.beginSync(upgrade)
	plans("rest of the sync", v2)

	done := w.apply(upgrade, wire.PartAll)
	plans("revert of an unfinished sync", v1)
	w.endSync(upgrade, done)

	w.patch(v2, `{"spec": {"template": {"spec": {"containers": [{"name": "main", "image": "edited"}]}}}}`)
	plans("drift", v2)
	plans("drift and an unrelated change", v2, configMap("a", "blue"))

	w.status(func(s *addons.AddonStatus) {
		s.Releases = []addons.ReleaseRecord{{Number: 1, Hash: first.Hash, Render: first.Render, Outcome: addons.OutcomeSucceeded}}
	})

	o := w.object()
	o.Annotations = map[string]string{addons.AnnotationRollbackTo: "1"}
	w.must(w.admin.Update(t.Context(), o))
	plans("rollback", v2)

	want := map[string]bool{
		"prune": true, "upgrade": true,
		"rest of the sync": false, "revert of an unfinished sync": false, "drift": false, "drift and an unrelated change": false, "rollback": false,
	}
	if diff := cmp.Diff(want, asks); diff != "" {
		t.Errorf("plans that need their hash (-want +got):\n%s", diff)
	}
}
