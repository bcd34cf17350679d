package addon

import (
	"fmt"

	"go.temporal.io/sdk/workflow"
)

// Version is the plan version of new runs: the version of the workflow logic that they follow and replay with.
// An idle run moves up to it when it wakes.
//
// Any change to the steps, or to a status, needs a new behavior below.
const Version = 13

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 12

// behavior is a change to the workflow logic. Its value is the first plan version that has it.
type behavior int

const (
	// requiresHash keeps a request without a hash from approving a plan that could lose data, and makes a postponed prune
	// wait for approval if it is harmful.
	requiresHash behavior = 13
	// repeatsPreview previews a candidate again if its preview has ended without a result, as in an outage.
	repeatsPreview behavior = 13
	// recordsReleaseHealth keeps an operation open until its release is healthy, or the timeout has passed.
	recordsReleaseHealth behavior = 13
	// fetchesFirst makes a sync request without a hash read git.
	fetchesFirst behavior = 13
	// recordsCanceledHeal publishes a heal even if its operation is canceled meanwhile.
	recordsCanceledHeal behavior = 13
)

// has reports whether the run's plan version includes b.
func (s *State) has(b behavior) bool { return s.Version >= int(b) }

// upgrade moves a run to the current plan version before a reconcile.
func (r *run) upgrade(ctx workflow.Context) {
	// GetVersion repeats its first answer for a change ID. With a single ID, a run that has reconciled under an earlier
	// release, such as one with a held plan, would never upgrade.
	for r.state.Version < Version {
		r.upgradePoints++

		if workflow.GetVersion(ctx, fmt.Sprintf("plan-%d-%d", r.state.Version+1, r.upgradePoints), workflow.DefaultVersion, 1) != 1 {
			return
		}

		r.state.Version++
	}
}
