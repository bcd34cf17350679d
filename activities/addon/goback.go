package addon

import (
	"errors"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/temporal/wire"
)

// goesBack reports whether the sync in progress returns to an earlier release: by a rollback, or because the
// source was reverted.
func goesBack(s *addons.AddonStatus) bool {
	reverted := slices.ContainsFunc(s.Releases, func(r addons.ReleaseRecord) bool {
		return r.Outcome == addons.OutcomeSucceeded && r.Hash == s.Sync.Hash
	})
	return s.Sync.Lifecycle == wire.LifecycleRollback || s.Sync.Lifecycle == wire.LifecycleUpgrade && reverted
}

// skipFailed takes the objects that err names out of the plan, so that the others can be applied. It reports
// whether there were any. A dry run cannot predict every refusal: deletions have none, some webhooks do not take
// part, and a quota may admit each object but not all of them.
func (p *loadedPlan) skipFailed(err error) (skipped bool) {
	var failed plan.Errors
	errors.As(err, &failed)
	for _, one := range failed {
		i := slices.IndexFunc(p.Items, func(item plan.Item) bool { return item.ID == one.ID && item.Failed == "" })
		if i < 0 {
			continue
		}
		was := p.Items[i]
		p.Items[i] = plan.Item{ID: was.ID, Version: was.Version, UID: was.UID, Action: plan.Unchanged, Failed: one.Err.Error()}
		if was.Action == plan.Prune {
			p.Items[i].Action = plan.Keep
			p.Counts.Prune--
		}
		p.refused = append(p.refused, was.ID)
		skipped = true
	}
	return skipped
}
