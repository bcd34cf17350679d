package watch

import (
	"context"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/plan"
)

// This file retries an add-on as soon as a kind, a Namespace or an input that it lacks appears.

// checkMissing returns the add-ons for which an entry of status.missing now exists. One is enough, because its objects
// may be what generates the others.
func (a waits) checkMissing(ctx context.Context, all []addons.Addon) (due []dueSignal, err error) {
	exists := map[string]bool{}

	for i := range all {
		for _, entry := range all[i].Status.Missing {
			if _, checked := exists[entry]; !checked {
				exists[entry] = a.exists(ctx, entry)
			}

			if exists[entry] && addon.IsIdle(&all[i]) {
				due = append(due, dueSignal{addon: &all[i], retry: true})
			}
		}
	}

	return due, ctx.Err()
}

// exists returns false after an error, which leaves the add-on to the next check or its backoff.
func (a waits) exists(ctx context.Context, entry string) bool {
	entry, terminating := plan.CutTerminating(entry)

	kind, object := plan.ParseMissing(entry)
	if kind != nil {
		_, err := a.Previewer.Cluster.Mapper.RESTMapping(kind.GroupKind(), kind.Version)

		return err == nil
	}

	live, err := a.Previewer.Metadata(account.Unconfined(ctx), object)

	// Once the old Namespace is gone, the add-on can create another, or report that it is missing.
	if terminating {
		return err == nil && live.DeletionTimestamp == nil
	}

	return live.UID != ""
}
