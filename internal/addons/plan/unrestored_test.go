package plan_test

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
)

func TestAnImmutableFieldThatCouldNotGoBackStillBlocks(t *testing.T) {
	undone := strings.ReplaceAll(deployment, "app: web", "app: other")

	for name, goBack := range map[string]func(*plan.Request){
		"rollback": func(r *plan.Request) { r.Rollback = true },
		"revert":   func(r *plan.Request) { r.Reverts = func(manifest.Object) bool { return true } },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.apply(c.rendered(undone))
			live := c.onlyItem(c.upgrade(undone, undone))

			back := c.upgrade(undone, deployment)
			back.Previous = []plan.Owned{{ID: live.ID, UID: live.UID}}
			goBack(&back)

			skipped := c.mustPlan(back)
			if skipped.Skipped() == "" {
				t.Fatalf("items = %+v, want the Deployment skipped", skipped.Items)
			}

			// The inventory has no UID after a partly failed sync, and an outdated one after a restore from a backup.
			for _, uid := range []types.UID{live.UID, "", "outdated"} {
				drift := c.upgrade(deployment, deployment)
				drift.Previous = preview.InventoryAfter(skipped, map[manifest.ID]types.UID{live.ID: uid})

				if i := c.onlyItem(drift); i.Blocked == "" || !slices.Contains(i.Immutable, "spec.selector") {
					t.Errorf("with the UID %q, item = %+v, want it blocked by spec.selector", uid, i)
				}
			}
		})
	}
}
