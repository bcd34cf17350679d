package addon_test

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func cronJobWithSettings(name string) string {
	return `
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: NS}
spec:
  schedule: "@daily"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: none, envFrom: [{configMapRef: {name: ` + name + `}}]}]}}}}
`
}

// The workflow discards the result of an apply if the Addon changes before that result is published.
func TestAResumedSyncKnowsWhichPrunesItPostponed(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("old", "red"), cronJobWithSettings("old"), configMap("unused", "red"))
	w.syncOnce()

	w.source.manifests = []string{configMap("new", "blue"), cronJobWithSettings("new")}
	interrupted := w.preview()
	w.beginSync(interrupted)
	discarded := w.apply(interrupted, wire.PartAll)

	resumed := w.preview()
	if resumed.Writes != 0 || !resumed.Retired || resumed.Inventory != discarded.Inventory {
		t.Fatalf("the resumed sync plans %q with the inventory %s, want no write and %s", resumed.Summary, resumed.Inventory, discarded.Inventory)
	}

	w.endSync(resumed, discarded)

	if w.live(configMap("old", "")) == nil {
		t.Fatal("the old ConfigMap was deleted before the add-on was found healthy")
	}

	if last, _ := w.syncOnce(); last.Lifecycle != wire.LifecyclePrune || w.live(configMap("old", "")) != nil {
		t.Errorf("the next sync has the lifecycle %q and plans %q, want it to prune the old ConfigMap", last.Lifecycle, last.Summary)
	}
}

// A postponed prune needs no further approval, so it must have been part of the sync's own plan.
func TestAResumedSyncPostponesNoPruneThatItsPlanLacked(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("old", "red"), cronJobWithSettings("old"))
	w.syncOnce()

	w.source.manifests = []string{configMap("new", "blue"), cronJobWithSettings("new")}
	interrupted := w.preview()
	w.beginSync(interrupted)
	w.apply(interrupted, wire.PartAll)
	w.spec(func(s *addons.AddonSpec) { s.Prune = true })

	if resumed := w.preview(); resumed.Counts.Prune != 1 || resumed.Retired {
		t.Errorf("the resumed sync has %+v, and retired = %t, want a plan that shows the prune", resumed.Counts, resumed.Retired)
	}
}
