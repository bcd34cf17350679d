package worker_test

import (
	"fmt"
	"slices"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
)

func TestEachSyncIsAttributedToItsOwnCommit(t *testing.T) {
	t.Parallel()

	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue")+job("seed", "post-install"), func(o *addons.Addon) {
		o.Annotations = map[string]string{addons.AnnotationSource: "shop.yaml@1111"}
	})
	w.awaitJob(o, "seed")

	w.source.set(o.Name, configMapManifest("shop", "red"))
	w.patch(o, fmt.Sprintf(`{"metadata":{"annotations":{%q:"shop.yaml@2222"}}}`, addons.AnnotationSource))
	w.await(o, "the commit waits", func(o *addons.Addon) bool { return o.Status.Sync != nil && o.Status.Sync.Next != "" })
	w.completeJob(o, "seed")

	history := w.await(o, "both syncs", func(o *addons.Addon) bool { return len(o.Status.History) == 2 }).Status.History
	if got, want := []string{history[0].Commit, history[1].Commit}, []string{"1111", "2222"}; !slices.Equal(got, want) {
		t.Errorf("commits = %q, want %q", got, want)
	}
}

func TestDriftIsCorrectedWhileARetryWaits(t *testing.T) {
	t.Parallel()

	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue"))
	w.await(o, "the install", synced)

	w.source.set(o.Name, configMapManifest("shop", "red")+job("seed", "post-upgrade"))
	w.wake(o)
	w.failJob(o, "seed")
	w.await(o, "the failure", func(o *addons.Addon) bool { return o.Status.NextTry != nil })

	w.must(w.live.Delete(t.Context(), w.configMap(o, "shop")))
	w.must((&starter.Signaller{Temporal: w.temporal}).AddonDrifted(t.Context(), wire.AddonDrift{Addon: addonRef(o), Objects: []string{wire.AllObjects}}))

	s := w.await(o, "the correction", func(o *addons.Addon) bool { return len(o.Status.History) == 3 }).Status
	if color := w.configMap(o, "shop").Data["color"]; color != "red" || s.History[2].Purpose != addons.PurposeHeal || len(s.Releases) != 2 {
		t.Errorf("color = %q, history = %+v, releases = %+v; want red after a correction that is not a release", color, s.History, s.Releases)
	}
}

func TestSkipHooksEndsTheWaitForAHook(t *testing.T) {
	t.Parallel()

	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue") + job("seed", "post-install"))
	w.awaitJob(o, "seed")

	w.source.set(o.Name, configMapManifest("shop", "red")+job("seed", "post-install"))
	w.patch(o, `{"spec":{"skipHooks":true}}`)
	w.await(o, "the sync without hooks", synced)

	if color := w.configMap(o, "shop").Data["color"]; color != "red" || !w.hasJob(o, "seed") {
		t.Errorf("color = %q, want red beside the hook that keeps running", color)
	}
}
