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

	manual     bool
	rollback   bool
	noPrune    bool
	valuesFrom bool

	noHooks        bool
	versionedHooks bool // the names of the Jobs contain the version
	deleteHooks    bool // a Job is deleted when it succeeds
	secretHook     bool // a pre-install hook generates the password, which the chart otherwise looks up

	install       bool // the events meet the install, and only an edit upgrades
	crashes       bool // the pods of version 2 crash
	hookFails     bool // the pre-upgrade hook of version 2 fails
	slowPods      bool
	farDeadline   bool // even a crashing upgrade has an hour to become healthy
	approvesEarly bool // the user approves a plan that is offered during the health wait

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
	}
	s.crashes = chance(35) && !s.install

	stages := s.stages()
	for range 1 + random.IntN(2) {
		at := stages[random.IntN(len(stages))]
		actions := s.actions(at)
		s.events = append(s.events, event{at, actions[random.IntN(len(actions))]})
	}

	return s
}

// stages lists the stages that the undisturbed sync reaches. A repeated entry is drawn more often.
func (s scenario) stages() []stage {
	if s.install {
		return []stage{preInstall, postInstall}
	}

	stages := []stage{preUpgrade, firstWrite, lastWrite, postUpgrade}
	if s.rollback {
		stages = append(stages, healthWait, healthWait)
	}

	if s.rollback && s.crashes {
		stages = append(stages, preRollback)
	}

	return stages
}

func (s scenario) actions(at stage) []action {
	actions := []action{edit, edit, edit, typo, annotate, retitle, suspend, signalSync, cancelSync, terminateSync, terminateParent, uninstall, killWorker}
	if !s.install {
		actions = append(actions, revert)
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

	if s.install {
		hooks = append(hooks, preInstall, postInstall)
	}

	return hooks
}

// healthTimeout is short only if the scenario waits for it to pass.
func (s scenario) healthTimeout() time.Duration {
	if s.crashes && !s.farDeadline {
		return 12 * time.Second
	}

	return time.Hour
}

func (s scenario) crashing(version int) bool { return s.crashes && version == 2 }
