package watch

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// checkRetiredEvery exceeds checkHealthEvery, because the two checks take turns.
const checkRetiredEvery = 2 * checkHealthEvery

// retiredPoll follows the pods that postpone the prunes of a healthy add-on.
type retiredPoll struct {
	checked time.Time
	// users is nil until a check has succeeded.
	users map[manifest.ID]plan.PodVersion
	// unused is how many retired objects had no user.
	unused int
}

// checkRetired signals the workflow once when a retired object has lost its last user. Pods are not watched, and one user
// is enough to retain an object, so it polls that pod, and lists the others only after it has changed.
func (a waits) checkRetired(ctx context.Context, o *addons.Addon, inventory storage.Inventory, p *retiredPoll) error {
	defer func() { p.checked = time.Now() }()

	changed := func(user plan.PodVersion) bool {
		live, err := a.Previewer.Metadata(ctx, user.Pod)

		return err != nil || live.ResourceVersion != user.ResourceVersion
	}

	distinct := sets.New(slices.Collect(maps.Values(p.users))...)
	if p.users != nil && !slices.ContainsFunc(distinct.UnsortedList(), changed) {
		return nil
	}

	retired := map[manifest.ID]bool{}
	owners := map[manifest.ID]bool{}

	for _, owned := range inventory {
		owners[owned.ID] = true

		if owned.Retired {
			retired[owned.ID] = true
		}
	}

	users, err := a.Pods().Users(ctx, retired, owners)
	if err != nil {
		return err
	}

	unused := len(retired) - len(users)
	if unused > p.unused {
		if err := a.Workflows.AddonChanged(ctx, addon.Ref(o)); err != nil {
			return err
		}
	}

	p.users = users
	p.unused = unused

	return nil
}
