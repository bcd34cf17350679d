package watch

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/temporal/wire"
)

// addedTTL bounds the memory for the objects of deleted add-ons. After it, the sweep finds the end of a warning.
const addedTTL = 24 * time.Hour

// addedKey identifies an object of one add-on.
type addedKey struct {
	addon  types.UID
	object manifest.ID
}

// reportAdditions requests a full reconcile, which updates status.warning, if the fields that were added with kubectl
// have changed. It compares them with the last check, because the status has only a truncated text.
func (w *Drift) reportAdditions(ctx context.Context, a *addons.Addon, items []plan.Item) error {
	changed := slices.DeleteFunc(slices.Clone(items), func(item plan.Item) bool {
		last, found := w.added.Get(addedKey{a.UID, item.ID})
		return last == item.Added || !found && item.Added == ""
	})

	// In other phases, the reconcile that ends in Synced writes the warning.
	if len(changed) > 0 && a.Status.Phase == addons.PhaseSynced {
		if err := w.Signal(ctx, wire.AddonDrift{Addon: addon.Ref(a)}); err != nil {
			return err
		}
	}

	for _, item := range changed {
		w.added.Set(addedKey{a.UID, item.ID}, item.Added, addedTTL)
	}

	return nil
}
