package inferred

import (
	"time"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
)

// progressFor is how long after a change an object's progress counts, because some resources say Pending for ever. It
// ends before an add-on that is Progressing notifies.
const progressFor = 10 * time.Minute

// IsRecent reports whether progress still counts after a change at the given Unix time.
func IsRecent(changed int64) bool { return time.Since(time.Unix(changed, 0)) < progressFor }

// RecordChanges sets Changed for the custom resources among changed. It skips the built-in kinds, so that most syncs store
// no new inventory.
func RecordChanges(inventory []plan.Owned, changed map[manifest.ID]bool, now time.Time) {
	for i, o := range inventory {
		if changed[o.ID] && IsCustom(o.ID.Group) {
			inventory[i].Changed = now.Unix()
		}
	}
}

// RetainChanges copies Changed from the previous inventory to next, and returns next.
func RetainChanges(next, previous []plan.Owned) []plan.Owned {
	changed := map[manifest.ID]int64{}
	for _, o := range previous {
		changed[o.ID] = o.Changed
	}

	for i, o := range next {
		next[i].Changed = changed[o.ID]
	}

	return next
}
