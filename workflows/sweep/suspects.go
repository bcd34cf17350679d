package sweep

import (
	"slices"

	"example.com/fairlead/temporal/wire"
)

// confirmation is the result of comparing the suspects (possible orphans) of two consecutive sweeps.
type confirmation struct {
	// orphans counts the suspects that both sweeps found.
	orphans int
	// toDelete lists the orphans to delete now.
	toDelete []wire.Suspect
	// suspects are passed to the next sweep.
	suspects []wire.Suspect
}

// confirmSuspects treats an instance as an orphan if both sweeps suspect it, and selects up to current.KillBudget
// orphans for deletion. If the provider's list of instances was incomplete (current.Partial), nothing is
// confirmed, and the previous suspects are passed to the next sweep.
//
// A selected orphan is not passed on as a suspect, so it must be confirmed again before another attempt. This
// keeps undeletable orphans from using up the budget of every sweep.
func confirmSuspects(previous []wire.Suspect, current wire.Sweep) confirmation {
	if current.Partial {
		return confirmation{suspects: wire.BoundSuspects(previous)}
	}
	var confirmed confirmation
	for _, s := range wire.BoundSuspects(current.Suspects) {
		if !slices.Contains(previous, s) {
			confirmed.suspects = append(confirmed.suspects, s)
			continue
		}
		confirmed.orphans++
		if len(confirmed.toDelete) < current.KillBudget {
			confirmed.toDelete = append(confirmed.toDelete, s)
		} else {
			confirmed.suspects = append(confirmed.suspects, s)
		}
	}
	return confirmed
}
