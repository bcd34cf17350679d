package look

import (
	"context"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/plan"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

// Removal plans the uninstall of the objects in an add-on's inventory, both for its preview and to execute it.
func (l *Looker) Removal(ctx context.Context, a *addons.Addon, inventory kept.Inventory) (plan.Request, *plan.Plan, error) {
	r := plan.Request{Addon: a.Name, Previous: inventory, Prune: true, Others: l.Neighbours.Of(a)}
	p, err := l.Planner().Removal(account.With(ctx, a), r)
	return r, p, err
}
