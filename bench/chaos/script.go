package main

import (
	"fmt"
	"strings"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// action is an operation on an object, its instance or its workflow.
type action string

const (
	actEditPort       action = "edit the port"
	actEditCloudInit  action = "edit cloudInit"
	actEditAuth       action = "turn authSecretRef on or off"
	actEditAttributes action = "edit the attributes"
	actEditProvider   action = "move to the other provider"
	actRotate         action = "rotate the Secrets"
	actRemoveInputs   action = "delete the Secrets temporarily"
	actPause          action = "pause temporarily"
	actReplace        action = "request a replacement"
	actKillProcess    action = "kill the proxy's process"
	actReboot         action = "reboot the proxy's machine"
	actTerminate      action = "terminate the workflow"
	actCancel         action = "cancel the workflow"
	actReset          action = "reset the workflow"

	// These wait for an open child workflow.
	actTerminateChild  = action(harness.TerminateChild)
	actCancelChild     = action(harness.CancelChild)
	actTerminateParent = action(harness.TerminateParent)
	actCancelParent    = action(harness.CancelParent)
)

var actions = []weighted[action]{
	{16, actEditPort}, {8, actEditCloudInit}, {8, actEditAuth}, {5, actEditAttributes}, {8, actEditProvider},
	{9, actRotate}, {4, actRemoveInputs}, {8, actPause}, {10, actReplace}, {7, actKillProcess}, {14, actReboot},
	{10, actTerminate}, {7, actCancel}, {10, actReset},
	{8, actTerminateChild}, {8, actCancelChild}, {6, actTerminateParent}, {6, actCancelParent},
}

// precondition is the state of the Proxy that a step waits for.
type precondition string

const (
	// atOnce does not wait, so the step interrupts the work that the previous step started.
	atOnce       precondition = "at once"
	onceReady    precondition = "once it is Ready"
	onceCreating precondition = "once an attempt to create it may be running"
)

var preconditions = []weighted[precondition]{{45, onceReady}, {40, atOnce}, {15, onceCreating}}

// step is one line of a script.
type step struct {
	// once is the precondition, which is awaited for at most preconditionTimeout.
	once precondition
	// after is the delay between the precondition and the action.
	after time.Duration
	do    action
	// duration is how long a temporary action lasts.
	duration time.Duration
	// roll is a random number for the action to use.
	roll uint64
}

// ending is how an object is deleted.
type ending string

const (
	deleted           ending = "delete it"
	deletedWhenReady  ending = "delete it once it is Ready"
	deletedWhenIdle   ending = "delete it after the idle check"
	abandoned         ending = "delete it with skip-cleanup"
	abandonedMidway   ending = "delete it, then add skip-cleanup"
	maxSteps                 = 6
	maxObjectsPerName        = 2
)

// objectScript is the script of one Proxy object.
type objectScript struct {
	secretAuth, secretCloudInit bool
	drain                       time.Duration
	steps                       []step
	ending                      ending
	// whileDeleting, if set, interrupts the operation that is open after the deletion.
	whileDeleting harness.Interruption
}

// script describes one lifecycle: a sequence of Proxy objects that are created and deleted in turn under the same
// name.
type script struct {
	lifecycle int
	objects   []objectScript
}

// newScript generates the random script of a lifecycle from the seed.
func newScript(seed uint64, lifecycle int) script {
	d := harness.NewDice(seed, "script", lifecycle)
	s := script{lifecycle: lifecycle}
	n := 1
	if d.Chance(20) {
		n = maxObjectsPerName
	}
	for i := range n {
		s.objects = append(s.objects, newObjectScript(d, i == n-1))
	}
	// Each of the first lifecycles has one of forcedFaults injected into its first call to the provider's Create.
	// Delete the Proxy only once it is Ready. If it were deleted earlier, Create might never be called, and the
	// fault would not fire.
	if lifecycle <= len(forcedFaults) {
		s.objects[0].ending = deletedWhenReady
	}
	return s
}

func newObjectScript(d *harness.Dice, last bool) objectScript {
	l := objectScript{secretAuth: d.Chance(40), secretCloudInit: d.Chance(40)}
	if d.Chance(30) {
		l.drain = d.Between(0, 3*time.Second)
	}
	for range d.Below(maxSteps + 1) {
		l.steps = append(l.steps, newStep(d))
	}
	endings := []weighted[ending]{{60, deleted}, {28, deletedWhenReady}, {4, abandoned}, {3, abandonedMidway}}
	if last {
		endings = append(endings, weighted[ending]{5, deletedWhenIdle})
	}
	l.ending = draw(d, endings)

	if kinds := harness.Interruptions(); d.Chance(25) {
		l.whileDeleting = kinds[d.Below(len(kinds))]
	}

	return l
}

func newStep(d *harness.Dice) step {
	s := step{do: draw(d, actions), duration: d.Between(200*time.Millisecond, 3*time.Second), roll: d.Next(), once: draw(d, preconditions)}
	if s.do == actReboot {
		s.once = onceReady // a reboot has no effect unless the proxy is running
	}
	if d.Chance(40) {
		s.after = d.Between(0, 2500*time.Millisecond)
	}
	return s
}

func (s step) String() string {
	return fmt.Sprintf("%s, %s later: %s", s.once, s.after, s.do)
}

// String formats the script for a report.
func (s script) String() string {
	var b strings.Builder
	for i, l := range s.objects {
		fmt.Fprintf(&b, "object %d.%d: create it (auth %t, cloudInit from a Secret %t, drain %s)\n", s.lifecycle, i+1, l.secretAuth, l.secretCloudInit, l.drain)
		for _, st := range l.steps {
			fmt.Fprintf(&b, "  %s\n", st)
		}
		fmt.Fprintf(&b, "  then %s\n", l.ending)

		if l.whileDeleting != "" {
			fmt.Fprintf(&b, "  and %s\n", l.whileDeleting)
		}
	}
	return b.String()
}
