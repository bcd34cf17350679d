//go:build verify

package syncs_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// stage is a point in a sync. A hook's stage has the name of its Helm event.
type stage string

const (
	preInstall  stage = "pre-install"
	postInstall stage = "post-install"
	preUpgrade  stage = "pre-upgrade"
	firstWrite  stage = "first-write"
	lastWrite   stage = "last-write"
	postUpgrade stage = "post-upgrade"
	healthWait  stage = "health"
	crashLoop   stage = "crash-loop" // the health wait, once the new pod has crashed
	retryWait   stage = "error"
	undecided   stage = "undecided" // the timeout has passed without evidence for a rollback
	chartTest   stage = "test"
	preRollback stage = "pre-rollback"
	preDelete   stage = "pre-delete"
)

type action string

const (
	edit            action = "edit"
	revert          action = "revert"
	typo            action = "typo"
	annotate        action = "annotate"
	retitle         action = "retitle"
	suspend         action = "suspend"
	signalSync      action = "signal"
	cancelSync      action = "cancel"
	terminateSync   action = "terminate"
	terminateParent action = "terminate-parent"
	uninstall       action = "uninstall"
	killWorker      action = "kill-worker"
	refuseWrites    action = "refuse-writes"
	breakNeighbour  action = "break-neighbour"
	repairNeighbour action = "repair-neighbour"

	idleEdit         action = "idle-edit" // changes no object and no hook
	withdraw         action = "withdraw"  // an edit, and its revert
	skipHooks        action = "skip-hooks"
	raiseTimeout     action = "raise-timeout"
	lowerTimeout     action = "lower-timeout"
	raiseHookTimeout action = "raise-hook-timeout"
	lowerHookTimeout action = "lower-hook-timeout"
)

// event is an action that happens when a sync first reaches a stage.
type event struct {
	at stage
	do action
}

// scenario is an add-on that is installed at version 1 and upgraded to version 2, and the events that it meets.
type scenario struct {
	name   string
	events []event
	// team is the namespace of the add-on's ServiceAccount, by default the add-on's own. An add-on postpones the
	// prunes only of its team, unless it is unconfined.
	team       string
	unconfined bool

	manual       bool
	rollback     bool
	noPrune      bool
	valuesFrom   bool
	test         bool
	tracksBranch bool // the chart and its values are in git, and each edit is a push

	noHooks        bool
	versionedHooks bool // the names of the Jobs contain the version
	deleteHooks    bool // a Job is deleted when it succeeds
	secretHook     bool // a pre-install hook generates the password, which the chart otherwise looks up

	install        bool // the events meet the install, and only an edit upgrades
	crashes        bool // the pods of version 2 crash
	hookFails      bool // the pre-upgrade hook of version 2 fails
	slowPods       bool
	farDeadline    bool // even a crashing upgrade has an hour to become healthy
	approvesEarly  bool // the user approves a plan that is offered during the health wait
	editsSuspended bool // the user suspends the add-on to edit a timeout

	// script replaces the plain upgrade.
	script func(*run)
}

// teamSize is small, because a plan that prunes renders each neighbour that has changed.
const teamSize = 3

// draw returns the scenario of a seed. The seed fixes the events, but not their timing.
func draw(seed int) scenario {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	chance := func(percent int) bool { return random.IntN(100) < percent }
	s := scenario{
		name: fmt.Sprint("seed-", seed), team: fmt.Sprint("team-", seed/teamSize),
		manual: chance(35), rollback: chance(60), noPrune: chance(20),
		versionedHooks: chance(25), deleteHooks: chance(50), secretHook: chance(25),
		install: chance(12), slowPods: chance(50), approvesEarly: chance(30),
		tracksBranch: chance(25), editsSuspended: chance(40),
	}
	s.crashes = chance(40) && !s.install
	s.noHooks = chance(30) && !s.install
	s.test = chance(30) && !s.install && !s.crashes

	if timeouts := s.timeoutEdits(); len(timeouts) > 0 && chance(30) {
		s.events = append(s.events, timeouts[random.IntN(len(timeouts))])
	}

	// A hook that has timed out gives way, so another event could rightly overlap or kill it.
	if s.has(raiseHookTimeout) || s.has(lowerHookTimeout) {
		return s
	}

	stages := s.stages()
	for range 1 + random.IntN(2) - len(s.events) {
		at := stages[random.IntN(len(stages))]
		actions := s.actions(at)
		s.events = append(s.events, event{at, actions[random.IntN(len(actions))]})
	}

	return s
}

// timeoutEdits lists the edits of a timeout that decide how the sync ends.
func (s scenario) timeoutEdits() (edits []event) {
	switch {
	case s.install:
		return nil
	case s.rollback && s.crashes:
		return []event{{healthWait, raiseTimeout}, {healthWait, raiseTimeout}, {healthWait, lowerTimeout}, {lastWrite, raiseTimeout}, {lastWrite, lowerTimeout}}
	case s.rollback:
		edits = []event{{undecided, raiseTimeout}, {undecided, raiseTimeout}}
	case !s.noHooks:
		edits = []event{{preUpgrade, lowerHookTimeout}, {postUpgrade, lowerHookTimeout}}
	}

	if !s.noHooks {
		edits = append(edits, event{preUpgrade, raiseHookTimeout}, event{postUpgrade, raiseHookTimeout})
	}

	return edits
}

// stages lists the stages that the undisturbed sync reaches. A repeated entry is drawn more often.
func (s scenario) stages() []stage {
	if s.install {
		return []stage{preInstall, postInstall}
	}

	stages := []stage{firstWrite, lastWrite}
	if !s.noHooks {
		stages = append(stages, preUpgrade, postUpgrade)
	}

	if s.test {
		stages = append(stages, chartTest, chartTest)
	}

	if s.rollback {
		stages = append(stages, healthWait, healthWait)
	}

	if s.rollback && s.crashes && !s.noHooks {
		stages = append(stages, preRollback)
	}

	return stages
}

func (s scenario) actions(at stage) []action {
	switch {
	case at == chartTest && s.manual:
		return []action{edit, typo, idleEdit, withdraw, withdraw}
	case at == chartTest:
		return []action{edit, typo, idleEdit, revert}
	}

	actions := []action{edit, edit, edit, idleEdit, idleEdit, idleEdit, typo, annotate, retitle, suspend, signalSync, cancelSync, terminateSync, terminateParent, uninstall, killWorker}
	if !s.install {
		actions = append(actions, revert)
	}

	if !s.noHooks {
		actions = append(actions, skipHooks, skipHooks)
	}

	writesFollow := at != postInstall && at != postUpgrade && at != healthWait
	if writesFollow {
		actions = append(actions, refuseWrites, refuseWrites)
	}

	return actions
}

func (s scenario) has(do action) bool {
	return slices.ContainsFunc(s.events, func(e event) bool { return e.do == do })
}

func (s scenario) hooks() (hooks []stage) {
	if !s.noHooks {
		hooks = append(hooks, preUpgrade, postUpgrade, preRollback, preDelete)
	}

	if s.test {
		hooks = append(hooks, chartTest)
	}

	if s.install {
		hooks = append(hooks, preInstall, postInstall)
	}

	return hooks
}

// healthTimeout is short only if the scenario waits for it to pass.
func (s scenario) healthTimeout() time.Duration {
	// The end of the wait reads the source too, and would hide a sweep that misses the fix.
	onlyPushesFix := s.tracksBranch && !s.manual && slices.Equal(s.events, []event{{healthWait, edit}})

	startsLong := s.farDeadline || s.has(lowerTimeout) || onlyPushesFix
	if s.missesDeadline() && !startsLong {
		return shortHealthTimeout
	}

	return longTimeout
}

func (s scenario) missesDeadline() bool { return s.crashes || s.slowOperator() }

// slowOperator reports whether the chart has a Database, whose operator ignores version 2 beyond the deadline.
func (s scenario) slowOperator() bool {
	return slices.ContainsFunc(s.events, func(e event) bool { return e.at == undecided })
}

func (s scenario) crashing(version int) bool { return s.crashes && version == 2 }
