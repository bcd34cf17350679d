package proxy

// Version is the plan version of new runs: the version of the workflow logic that they follow and replay with.
// An idle run moves up to it when it wakes.
//
// Any change to the steps, or to when a status is published, needs a new behavior below. Rewording a status message does
// not, because the workflow compares messages by key (see the type `message`).
const Version = 11

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 10

// behavior is a change to the workflow logic. Its value is the first plan version that has it.
type behavior int

const (
	// awaitsFirstProbe keeps a creation or replacement open until the probes of its instance have a verdict.
	awaitsFirstProbe behavior = 11
	// namesChanges names the fields and Secrets whose change causes a replacement.
	namesChanges behavior = 11
	// countsEndedLeases adds the number of leases that a deletion has ended to its result.
	countsEndedLeases behavior = 11
	// capsOutdatedDeadline keeps a reset to a failed creation from delaying the deletion of a later instance by a day.
	capsOutdatedDeadline behavior = 11
)

// has reports whether the run's plan version includes b.
func (s *State) has(b behavior) bool { return s.Version >= int(b) }
