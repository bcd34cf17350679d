package sweep

import (
	"slices"

	"example.com/fairlead/temporal/wire"
)

// verdict is the result of comparing the suspects of two consecutive sweeps.
type verdict struct {
	// orphans counts the suspects that both sweeps found.
	orphans int
	// kill lists the orphans to delete now.
	kill []wire.Suspect
	// suspects are passed to the next sweep.
	suspects []wire.Suspect
}

// judge confirms the previous suspects that the current sweep found again. An orphan chosen for deletion must
// be confirmed again before another attempt, so that undeletable ones cannot use up the budget of every sweep.
func judge(previous []wire.Suspect, current wire.Sweep) verdict {
	if current.Partial {
		return verdict{suspects: wire.BoundSuspects(previous)}
	}
	var v verdict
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
