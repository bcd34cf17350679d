package addon_test

import (
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// The fake source lists the hook as an ordinary object, as a render of release 0.12.0 does.
func TestADeleteHookInTheInventoryRunsOnlyAtTheUninstall(t *testing.T) {
	const hook = `{apiVersion: v1, kind: ConfigMap, data: {color: hook}, metadata: {name: wipe, namespace: NS,
  annotations: {argocd.argoproj.io/hook: PreDelete, argocd.argoproj.io/hook-delete-policy: HookSucceeded}}}`

	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "blue"), configMap("wipe", "created"))
	w.syncAndPublish()
	w.patch(hook, `{"metadata": {"annotations": {"argocd.argoproj.io/hook": "PreDelete"}}}`)

	w.source.manifests = []string{configMap("a", "red"), hook}
	p, _ := w.syncOnce()

	if got := w.color("wipe"); got != "created" {
		t.Errorf("after an upgrade, the hook's color is %q, want it unchanged", got)
	}

	created := w.live(hook)
	w.must(w.admin.Delete(t.Context(), created))

	_, err := w.Heal(t.Context(), wire.AddonDrift{Addon: w.ref, Objects: []string{wire.AllObjects}})
	w.must(err)

	if again := w.preview(); w.live(hook) != nil || again.Writes > 0 || again.Health.Status != string(addons.HealthHealthy) {
		t.Errorf("after its deletion, the hook is %v and the preview is %+v, want no hook, no writes and a healthy add-on", w.live(hook), again)
	}

	created.SetResourceVersion("")
	w.must(w.admin.Create(t.Context(), created))

	o := w.object()
	o.Annotations = map[string]string{addons.AnnotationUninstall: "true"}
	w.must(w.admin.Update(t.Context(), o))
	w.must(w.admin.Delete(t.Context(), o))
	w.status(func(s *addons.AddonStatus) { s.Sync = &addons.SyncProgress{ID: "2", Lifecycle: wire.LifecycleDelete} })

	result, err := w.RunHook(t.Context(), wire.AddonHookInput{Addon: w.ref, Render: p.Render, Event: "pre-delete", Run: "2/pre-delete/0/0", Timeout: time.Minute})
	w.must(err)

	if got := w.color("wipe"); got != "hook" {
		t.Errorf("at the uninstall, the result is %+v and the hook's color is %q, want hook", result, got)
	}
}
