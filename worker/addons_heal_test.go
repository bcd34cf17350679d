package worker_test

import (
	"strings"
	"testing"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// A worker that dies after restoring an object loses the activity's result, but not its heartbeat.
func TestRetriedHealReportsTheRepairsOfTheLostAttempt(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue"))
	w.await(o, "it is Synced", synced)
	w.awaitIdle(o)
	w.must(w.live.Patch(t.Context(), w.configMap(o, "shop"), merge(`{"data":{"color":"red"}}`)))

	heal := func(previous string) (healed wire.AddonHealed) {
		env := (&testsuite.WorkflowTestSuite{}).NewTestActivityEnvironment()
		env.RegisterActivity(w.options.Activities.Heal)
		env.SetHeartbeatDetails(previous)
		result, err := env.ExecuteActivity(w.options.Activities.Heal, wire.AddonDrift{Addon: addonRef(o), Objects: []string{wire.AllObjects}})
		w.must(err)
		w.must(result.Get(&healed))
		return healed
	}
	lost := heal("")
	if !strings.HasPrefix(lost.Summary, "update ConfigMap "+o.Name+"/shop") {
		t.Fatalf("the first attempt reported %q", lost.Summary)
	}
	if got := heal(lost.Summary); got.Summary != lost.Summary || got.Inventory != lost.Inventory {
		t.Errorf("the retry reported %+v, want the summary and inventory of %+v", got, lost)
	}
	if got := heal(""); got.Summary != "" {
		t.Errorf("a first attempt without drift reported %q", got.Summary)
	}
}
