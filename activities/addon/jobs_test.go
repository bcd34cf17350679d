package addon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

const (
	fluxForce = "annotations: {kustomize.toolkit.fluxcd.io/force: enabled}"
	withTTL   = "ttlSecondsAfterFinished: 10,"
)

// regularJob returns the manifest of a Job that is not a Helm hook. metadata and spec are further fields.
func regularJob(name, metadata, spec, tag string) string {
	return fmt.Sprintf(`{apiVersion: batch/v1, kind: Job, metadata: {name: %s, namespace: NS, %s},
  spec: {%s template: {spec: {restartPolicy: Never, containers: [{name: main, image: "example/app:%s"}]}}}}`, name, metadata, spec, tag)
}

func TestAnExpiredJobDoesNotRunAgainAfterAnUnfinishedSync(t *testing.T) {
	t.Parallel()

	expiring := regularJob("import", "", withTTL, "v1")
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"))
	w.syncOnce()

	late := regularJob("late", "", withTTL, "v1")
	w.source.manifests = []string{configMap("a", "blue"), expiring, late}
	p := w.preview()
	w.beginSync(p)

	// Another Job takes the name, so `late` is not written.
	w.create(regularJob("late", "labels: {"+addons.LabelAddon+": "+w.ref.Name+"}", "", "other"))

	if done := w.apply(p, wire.PartAll); done.Moved == "" || w.live(expiring) == nil {
		t.Fatalf("the sync ended with %+v, want it to stop after the Job import was created", done)
	}

	w.deleteJob(expiring)
	w.deleteJob(late)

	// A newer change plans only the Job that was not written.
	w.source.manifests[0] = configMap("a", "red")

	if next := w.preview(); next.Counts.Create != 1 || !strings.Contains(next.Summary, "/late") {
		t.Errorf("the next plan is %q, want it to create only the Job late", next.Summary)
	}

	// The activity is retried with the same plan, as after a crash. Then an approved sync resumes with a newer inventory.
	w.source.manifests[0] = configMap("a", "blue")
	w.apply(p, wire.PartAll)

	resumed := w.preview()
	w.status(func(s *addons.AddonStatus) { s.Sets.Inventory = resumed.Inventory })
	w.endSync(p, w.apply(p, wire.PartAll))

	if w.live(expiring) != nil || w.live(late) == nil {
		t.Errorf("after the retries, import is %v and late is %v, want only late", w.live(expiring), w.live(late))
	}

	// The record does not outlive the Job's removal from the source.
	w.source.manifests = []string{configMap("a", "green")}
	w.syncOnce()
	w.source.manifests = append(w.source.manifests, expiring)
	w.syncOnce()

	if w.live(expiring) == nil {
		t.Error("the Job was not created when it was added again")
	}
}

func TestOnlyAFinishedJobThatAsksForItIsReplacedWithoutApproval(t *testing.T) {
	t.Parallel()

	const argo = "annotations: {argocd.argoproj.io/sync-options: '%s'}"

	jobs := map[string]struct{ metadata, status string }{
		"flux":    {fluxForce, completed},
		"label":   {"labels: {kustomize.toolkit.fluxcd.io/force: Enabled}", failed},
		"argo":    {fmt.Sprintf(argo, "Force=true,Replace=true"), completed},
		"replace": {fmt.Sprintf(argo, "Replace=true"), completed},
		"plain":   {"", completed},
		"running": {fluxForce, "{}"},
	}
	w := newWorld(t, addons.AddonSpec{ReplacePolicy: addons.ReplaceOnApproval})
	w.source.secrets = [][]byte{[]byte(canary)} // the failed Job quotes it

	change := func(names ...string) wire.AddonPreview {
		w.source.manifests = nil

		for _, name := range []string{"flux", "label", "argo", "replace", "plain", "running"} {
			tag := "v1"
			if slices.Contains(names, name) {
				tag = "v2"
			}

			w.source.manifests = append(w.source.manifests, regularJob(name, jobs[name].metadata, "", tag))
		}

		return w.preview()
	}

	change()
	first, _ := w.syncOnce()

	for name, job := range jobs {
		w.finish(regularJob(name, "", "", ""), "", job.status)
	}

	got := map[string]int32{"with another": change("flux", "plain").Counts.Replace}
	for name := range jobs {
		got[name] = change(name).Counts.Replace
	}

	// A plan that release 0.13.0 has stored keeps waiting, also after it is stored again.
	forced := change("flux")
	stored, err := w.Store.Plan(t.Context(), w.ref.Name, storage.Digest(forced.Plan))
	w.must(err)

	stored.MayForce = false
	digest, err := w.Store.PutPlan(t.Context(), w.ref.Name, stored)
	w.must(err)
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan = string(digest) })

	waited := w.preview()
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan = waited.Plan })
	got["waited at the upgrade"] = w.preview().Counts.Replace

	if waited.PlanHash != forced.PlanHash {
		t.Errorf("the hash of the waiting plan is %s, want %s", waited.PlanHash, forced.PlanHash)
	}

	// The Job asks for no approval, so the apply has none.
	job := regularJob("argo", "", "", "")
	before := w.live(job).GetUID()

	change("argo")
	w.syncOnce()

	if w.live(job).GetUID() == before {
		t.Error("the finished Job was not replaced")
	}

	w.finish(job, "", completed)
	w.status(func(s *addons.AddonStatus) {
		s.Releases = []addons.ReleaseRecord{{Number: 1, Hash: first.Hash, Render: first.Render, Outcome: addons.OutcomeSucceeded}}
	})

	o := w.object()
	o.Annotations = map[string]string{addons.AnnotationRollbackTo: "1"}
	w.must(w.admin.Update(t.Context(), o))
	got["rollback"] = w.preview().Counts.Replace

	want := map[string]int32{"flux": 0, "label": 0, "argo": 0, "replace": 1, "plain": 1, "running": 1, "with another": 2, "waited at the upgrade": 1, "rollback": 1}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("replacements that need approval (-want +got):\n%s", diff)
	}
}

func TestAForcedJobIsCheckedAgainstTheCluster(t *testing.T) {
	t.Parallel()

	v1 := regularJob("migrate", fluxForce, "", "v1")
	w := newWorld(t, addons.AddonSpec{}, v1)
	w.syncOnce()

	w.source.manifests[0] = regularJob("migrate", fluxForce, "", "v2")
	if p := w.preview(); !strings.Contains(p.Blocked, "to change spec.template.spec.containers[0].image, which") || !strings.Contains(p.Blocked, "a hook reruns a Job") {
		t.Errorf("with replacePolicy Never, blocked = %q, want the field and the advice to use a hook", p.Blocked)
	}

	// The sweep wakes a plan that has waited for a running Job.
	w.spec(func(s *addons.AddonSpec) { s.ReplacePolicy = addons.ReplaceOnApproval })

	running := w.preview()
	waiting := w.object()
	waiting.Status = addons.AddonStatus{
		Phase: addons.PhaseOutOfSync, Revision: running.Revision, Plan: &addons.Plan{Hash: running.PlanHash, Replace: running.Counts.Replace},
	}
	differs := func() bool {
		observed, err := w.Previewer.Preview(t.Context(), w.object())
		w.must(err)

		waiting.Status.Health = &observed.Health

		return addon.Differs(waiting, observed)
	}

	whileRunning := differs()

	w.finish(v1, "", completed)

	if finished := differs(); whileRunning || !finished {
		t.Errorf("the sweep finds a difference: %t while the Job runs and %t afterwards, want only afterwards", whileRunning, finished)
	}

	// Someone runs the Job again between the plan and the apply.
	p := w.preview()
	w.beginSync(p)
	w.deleteJob(v1)
	w.create(regularJob("migrate", "labels: {"+addons.LabelAddon+": "+w.ref.Name+"}", "", "v1"))

	rerun := w.live(v1).GetUID()
	if done := w.apply(p, wire.PartAll); done.Moved == "" || w.live(v1).GetUID() != rerun {
		t.Errorf("the apply ended with %+v, want it to leave the running Job and to plan again", done)
	}

	// The live Job differs, but the manifest is the applied one.
	w.status(func(s *addons.AddonStatus) {
		s.Sync = nil
		s.AppliedHash = p.Hash
		s.Sets.Render = p.Render
		s.Sets.Plan = ""
	})
	w.finish(v1, "", completed)

	if drift := w.preview(); drift.Counts.Replace != 1 {
		t.Errorf("the plan for drift has the counts %+v, want a replacement to approve", drift.Counts)
	}
}

func TestAForcedJobWithoutWorkCountsAsFinished(t *testing.T) {
	t.Parallel()

	w := newWorld(t, addons.AddonSpec{ReplacePolicy: addons.ReplaceOnApproval}, regularJob("idle", fluxForce, "completions: 0,", "v1"))
	w.syncOnce()

	w.source.manifests[0] = regularJob("idle", fluxForce, "completions: 0,", "v2")
	if p := w.preview(); p.Counts.Replace != 0 || p.Writes != 1 {
		t.Errorf("counts = %+v, want one write and no replacement to approve", p.Counts)
	}
}

// The fake source lists the hook as a regular object, as a render of release 0.13.0 does.
func TestAnArgoHookInAStoredRenderIsNotRunByDriftCorrection(t *testing.T) {
	t.Parallel()

	restore := regularJob("restore", "annotations: {argocd.argoproj.io/hook: SyncFail}", "", "v1")
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"), restore)
	w.syncOnce()
	w.deleteJob(restore)

	if p := w.preview(); p.Writes > 0 {
		t.Errorf("after the Job's deletion, the plan is %q, want no writes", p.Summary)
	}
}

// deleteJob deletes a Job at once, as the TTL controller does.
func (w *world) deleteJob(text string) {
	w.t.Helper()
	w.must(w.admin.Delete(w.t.Context(), w.live(text), client.PropagationPolicy(metav1.DeletePropagationBackground)))
}
