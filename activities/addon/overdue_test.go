package addon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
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
