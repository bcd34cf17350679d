package proxy

import (
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/workflows/internal/loop"
)

// Version is the plan version of new runs: the version of the workflow logic that they follow and replay with.
//
// Any change to the steps, or to when a status is published, needs a new behavior below. Rewording a status message
// does not, because the workflow compares messages by key (see the type `message`).
const Version = 10

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 10

// oldestVersion is the plan version of Fairlead 0.1.0. A run whose input has a lower version uses it instead.
const oldestVersion = 4

// behavior is a change to the workflow logic. Its value is the first plan version that has it.
type behavior int

const (
	// keysMessages compares messages by key, so that their wording and details may change. Earlier runs use v4.go.
	keysMessages behavior = 5
	// recordsInstanceUID publishes the UID with which the instances are marked.
	recordsInstanceUID behavior = 5
	// preparesPlaces runs a Prepare step before a Create.
	preparesPlaces behavior = 5
	// triesOtherPlaces records that a zone or host has rejected an instance, and creates it in another.
	triesOtherPlaces behavior = 5
	// retainsAddresses passes a static address from an instance to its replacement.
	retainsAddresses behavior = 5
	// rollsReplacements limits how many healthy proxies are replaced at once.
	rollsReplacements behavior = 5
	// replacesUnhealthy applies replacement.unhealthyAfter.
	replacesUnhealthy behavior = 5

	// stopsFutileReplacements counts successive instances that never pass a probe, and then stops replacing them.
	stopsFutileReplacements behavior = 6
	// claimsAtDeadlines reads the Proxy again before it acts on a deadline that has passed.
	claimsAtDeadlines behavior = 6
	// boundsAddressWait limits how long a new instance may lack an address.
	boundsAddressWait behavior = 6
	// releasesBannedAddresses does not retain the static address of a banned instance.
	releasesBannedAddresses behavior = 6
	// reportsExternalCleanupErrors shows why the instance of a Proxy that has become External cannot be deleted.
	reportsExternalCleanupErrors behavior = 6

	// usesLocalActivities claims and publishes with local activities, and recovers from a lost workflow task.
	usesLocalActivities behavior = 7
	// countsEarlyBans retains a ban report that arrives before the first ban limit has been claimed.
	countsEarlyBans behavior = 7
	// runsOperations runs creations, replacements and deletions as child workflows. They came with version 8, but the
	// claim's field Operations triggers them in a run of version 7 too.
	runsOperations behavior = 7

	// waitsWithoutRetries polls within one attempt of an activity (see package poll).
	waitsWithoutRetries behavior = 9
	// announcesOperations starts every operation by publishing a status.
	announcesOperations behavior = 9
	// reportsOperationFailures clears operation.Child.Legacy.
	reportsOperationFailures behavior = 9

	// showsRetirement publishes the phase Draining for a member that its pool drains.
	showsRetirement behavior = 10
)

// has reports whether the run's plan version includes b.
func (s *State) has(b behavior) bool { return s.Version >= int(b) }

// upgrade moves a run to the current plan version when it first wakes.
func (r *run) upgrade(ctx workflow.Context) {
	if r.upgradable {
		r.state.Version = loop.Upgrade(ctx, r.state.Version, Version)
	}

	r.upgradable = false
}
