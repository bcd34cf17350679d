package addon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestAPlanThatKillsAnOverdueHookNeedsItsHash(t *testing.T) {
	t.Parallel()

	const (
		run     = "1/pre-upgrade/0/0"
		migrate = `{apiVersion: v1, kind: Pod, metadata: {name: migrate, namespace: NS, annotations: {helm.sh/hook: "pre-upgrade,pre-rollback"}},
  spec: {restartPolicy: Never, containers: [{name: main, image: example/none}]}}`
	)

	w := newWorld(t, addons.AddonSpec{HookTimeout: 600}, migrate, configMap("a", "v1"))
	w.createDefaultAccount()
	first, _ := w.syncOnce()

	// The upgrade to v2 has started the hook.
	w.source.manifests[1] = configMap("a", "v2")
	w.beginSync(w.preview())
	w.create(migrate)
	w.patch(migrate, fmt.Sprintf(`{"metadata": {"labels": {%q: %q}, "annotations": {%q: %q}}}`, addons.LabelAddon, w.ref.Name, addons.AnnotationHookRun, run))
	w.finish(migrate, run, "{phase: Running}")

	asks := map[string]bool{}
	plansAfter := func(name string, elapsed time.Duration) {
		w.Previewer.Now = func() time.Time { return time.Now().Add(elapsed) }
		p := w.preview()
		asks[name] = p.Harmful && strings.Contains(p.Risk, "hook Pod "+w.ns+"/migrate is still running")
	}

	plansAfter("retry", time.Hour)

	w.source.manifests[1] = configMap("a", "v3")

	plansAfter("within the timeout", time.Minute)
	plansAfter("as the sync times out", 595*time.Second)
	plansAfter("new change", time.Hour)

	w.spec(func(s *addons.AddonSpec) { s.SkipHooks = true })
	plansAfter("skipHooks", time.Hour)
	w.spec(func(s *addons.AddonSpec) { s.SkipHooks = false })

	w.source.manifests[0] = strings.Replace(migrate, "name: migrate", "name: migrate-3", 1)

	plansAfter("another name", time.Hour)

	w.source.manifests[0] = migrate

	w.finish(migrate, run, `{phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]}`)
	plansAfter("stalled", time.Hour)
	w.finish(migrate, run, "{phase: Running}")

	w.status(func(s *addons.AddonStatus) {
		s.Releases = []addons.ReleaseRecord{{Number: 1, Hash: first.Hash, Render: first.Render, Outcome: addons.OutcomeSucceeded}}
	})

	o := w.object()
	o.Annotations = map[string]string{addons.AnnotationRollbackTo: "1"}
	w.must(w.admin.Update(t.Context(), o))
	plansAfter("requested rollback", time.Hour)

	w.finish(migrate, run, "{phase: Succeeded}")
	plansAfter("finished", time.Hour)

	want := map[string]bool{
		"new change": true, "as the sync times out": true, "requested rollback": true,
		"retry": false, "within the timeout": false, "skipHooks": false, "another name": false, "stalled": false, "finished": false,
	}
	if diff := cmp.Diff(want, asks); diff != "" {
		t.Errorf("plans that need their hash (-want +got):\n%s", diff)
	}
}

func TestAnAutomaticRollbackWaitsBeforeAHookThatKillsAJob(t *testing.T) {
	t.Parallel()

	for _, phase := range []string{"pre", "post"} {
		t.Run(phase, func(t *testing.T) {
			t.Parallel()

			run := "0/" + phase + "-upgrade/0/0"
			migrate := job("migrate", phase+"-upgrade,"+phase+"-rollback")
			w := newWorld(t, addons.AddonSpec{}, migrate, configMap("a", "v1"))
			first, _ := w.syncOnce()

			w.source.manifests[1] = configMap("a", "v2")
			bad, _ := w.syncOnce()

			w.create(migrate)
			w.patch(migrate, fmt.Sprintf(`{"metadata": {"labels": {%q: %q}, "annotations": {%q: %q}}}`, addons.LabelAddon, w.ref.Name, addons.AnnotationHookRun, run))
			w.status(func(s *addons.AddonStatus) {
				s.Releases = []addons.ReleaseRecord{{Number: 1, Hash: first.Hash, Render: first.Render, Outcome: addons.OutcomeSucceeded}}
				s.Rollback = &addons.RollbackStatus{Revision: 1, SourceHash: bad.Hash, Automatic: true}
				s.Sync = &addons.SyncProgress{ID: "0r", Lifecycle: wire.LifecycleRollback, RollbackTo: 1}
			})

			if p := w.preview(); phase == "post" {
				w.beginSync(p)
				w.status(func(s *addons.AddonStatus) {
					s.Sync.RollbackTo = 1
					s.Sync.Writing = true
				})

				if done := w.apply(p, wire.PartRest); p.Holds.Schedule.Reason != "" || done.Moved == "" || w.color("a") != "v1" {
					t.Fatalf("holds = %+v and result = %+v, want the objects restored and a new plan", p.Holds, done)
				}
			}

			holds := w.preview().Holds
			if hold := holds.Schedule; hold.Reason != string(addons.HoldHook) || !strings.Contains(hold.Message, "kubectl -n "+w.ns+" delete job migrate") {
				t.Fatalf("hold = %+v, want a wait for the hook, with the command that stops it", hold)
			}

			w.status(func(s *addons.AddonStatus) { s.Hold = &addons.Hold{Reason: addons.HoldHook, Since: new(metav1.Now())} })

			w.source.manifests = []string{configMap("a", "fixed")}
			if fix := w.preview(); fix.Rollback.Revision != 0 || fix.Holds.Schedule.Reason != "" || fix.Harmful {
				t.Errorf("the plan of a fix without that hook is %+v, want it to pass", fix)
			}

			w.finish(migrate, run, completed)

			ended, err := w.AwaitHold(t.Context(), holds)
			if err != nil || ended != (wire.AddonHolds{}) {
				t.Errorf("after the Job has ended, holds = %+v and error = %v, want neither", ended, err)
			}
		})
	}
}
