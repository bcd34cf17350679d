package wire

// The IDs of the Temporal Schedules that start the sweeps, which are periodic checks for changes that produce no
// event. Temporal appends a timestamp to a Schedule's ID to form each workflow ID.
const (
	// SweepPrefix begins the ID of every Schedule that the starter manages.
	SweepPrefix = "sweep/"
	// SweepObjectsID is the Schedule ID of WorkflowObjectSweep. No provider may be named "objects", because its
	// sweep would get the same ID.
	SweepObjectsID = SweepPrefix + "objects"
)

// SweepID returns the Schedule ID of a provider's WorkflowSweep.
func SweepID(provider string) string { return SweepPrefix + provider }

// SweepInput is the input of WorkflowSweep and ActivitySweep.
type SweepInput struct {
	Provider string `json:"provider"`
}

// Suspect is a possible orphan: an instance for which no Proxy was found. It is confirmed as an orphan if the next
// complete sweep suspects it too. UID is the Proxy UID recorded on the instance.
type Suspect struct {
	Place       string `json:"place,omitempty"`
	Name        string `json:"name"`
	Incarnation int64  `json:"incarnation"`
	UID         string `json:"uid"`
}

// Limits on a list of suspects, which keep a sweep's result far below Temporal's payload limit.
const (
	maxSuspects     = 200
	maxSuspectBytes = 24 << 10
	// suspectOverhead is an upper bound on the JSON overhead of one suspect, in bytes.
	suspectOverhead = 80
)

// BoundSuspects returns the longest prefix of the list that is within the limits. Callers should order the list
// the same way in each sweep, because a suspect is confirmed only if two consecutive sweeps retain it.
func BoundSuspects(all []Suspect) []Suspect {
	size := 0
	for i, s := range all {
		size += suspectOverhead + len(s.Place) + len(s.Name) + len(s.UID)
		if i == maxSuspects || size > maxSuspectBytes {
			return all[:i]
		}
	}
	return all
}

// Sweep is the result of ActivitySweep.
type Sweep struct {
	Instances int `json:"instances"`
	Proxies   int `json:"proxies"`
	// Woken counts the Proxies that were signalled because their instance differs from their status.
	Woken int `json:"woken,omitempty"`
	// Aged counts the Proxies for which a replacement was requested because the instance is too old.
	Aged int `json:"aged,omitempty"`
	// Partial means that the provider's list was incomplete. A partial sweep neither adds nor confirms
	// suspects.
	Partial bool `json:"partial,omitempty"`
	// Problem describes errors that did not fail the sweep.
	Problem  string    `json:"problem,omitempty"`
	Suspects []Suspect `json:"suspects,omitempty"`
	// KillBudget is how many confirmed orphans may be deleted now.
	KillBudget int `json:"killBudget,omitempty"`
}

// SweepResult is the result of WorkflowSweep. The provider's next sweep reads Suspects to confirm orphans; the
// other fields are informational.
type SweepResult struct {
	Sweep
	// Orphans counts the suspects that this sweep confirmed.
	Orphans int    `json:"orphans,omitempty"`
	Kills   []Kill `json:"kills,omitempty"`
}

// Kill is the outcome of deleting one confirmed orphan.
type Kill struct {
	Name    string `json:"name"`
	Outcome string `json:"outcome"`
}

// OrphanInput is the input of ActivityDeleteOrphan.
type OrphanInput struct {
	Provider string  `json:"provider"`
	Suspect  Suspect `json:"suspect"`
}

// OrphanOutcome is the result of ActivityDeleteOrphan.
type OrphanOutcome struct {
	Deleted bool `json:"deleted"`
	// Reason explains why the instance was not deleted.
	Reason string `json:"reason,omitempty"`
}

// ObjectSweepResult is the result of WorkflowObjectSweep and ActivitySweepObjects.
type ObjectSweepResult struct {
	Objects int `json:"objects"`
	// Started counts the objects that had no workflow.
	Started int `json:"started,omitempty"`
	// Pruned names the ProviderHealth objects that were deleted because their providers are no longer in the
	// providers file.
	Pruned []string `json:"pruned,omitempty"`
}
