package sweep

import (
	"slices"

	"example.com/fairlead/temporal/wire"
)

// confirmation is the result of comparing the suspects (possible orphans) of two consecutive sweeps.
type confirmation struct {
	// orphans counts the suspects that both sweeps found.
	orphans int
	// kill lists the orphans to delete now.
	kill []wire.Suspect
	// suspects are passed to the next sweep.
	suspects []wire.Suspect
}

// confirmSuspects treats the previous suspects that the current sweep found again as orphans, and selects as
// many for deletion as the kill budget allows. A selected orphan is not passed on as a suspect, so it must be
// confirmed again before another attempt. This keeps undeletable orphans from using up the budget of every
// sweep.
func confirmSuspects(previous []wire.Suspect, current wire.Sweep) confirmation {
	if current.Partial {
		return confirmation{suspects: wire.BoundSuspects(previous)}
	}
	var v confirmation
	for _, s := range wire.BoundSuspects(current.Suspects) {
		if !slices.Contains(previous, s) {
			v.suspects = append(v.suspects, s)
			continue
		}
		v.orphans++
		if len(v.kill) < current.KillBudget {
			v.kill = append(v.kill, s)
		} else {
			v.suspects = append(v.suspects, s)
		}
	}
	return v
}
