package addon

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// stage is how far an unfinished sync has got. The stages are in the order of a sync.
type stage int

const (
	// stageBeforeWrites includes the end of each pre hook.
	stageBeforeWrites stage = iota
	// stagePreHook lasts until the hook's result is recorded.
	stagePreHook
	// stageStalledPreHook is a hook whose pods cannot start or keep failing, or that has timed out.
	stageStalledPreHook
	stageWriting
	// stageStalledWrites are writes that take far longer than usual, or those of an upgrade that was stopped.
	stageStalledWrites
	// stagePostHook lasts from the last write until the last post hook has finished.
	stagePostHook
	stageStalledPostHook
	stageHealthWait
	stageTests
)

// stepKind is what a sync's operation is doing.
type stepKind int

const (
	// notRunning means that the sync was stopped, or waits for a retry.
	notRunning stepKind = iota
	// betweenSteps means that the operation has the results of all the steps that it has started.
	betweenSteps
	runningHook
	// removing is the cleanup after hooks, or the removal of an uninstalled add-on's objects.
	removing
	writing
	checkingHealth
	runningTests
)

// stageOf names the stage of an unfinished sync. hook is the state of its next hook, and st is its current step.
// sync is nil during the tests. stageOf is pure.
func stageOf(sync *wire.AddonSync, hook wire.AddonHold, st step, now time.Time) stage {
	if sync == nil {
		return stageTests
	}

	working, stalled := hookStages(sync)

	// The status of a running operation can lag, so its step decides first.
	awaitsHook := st.kind == runningHook || st.kind == notRunning
	hasHook := hook.Reason == wire.HookWorking || hook.Reason == wire.HookFinished

	switch {
	case st.kind == writing && now.Before(st.blockedAt):
		return stageWriting
	case st.kind == writing:
		return stageStalledWrites
	case st.kind == runningHook && !isStalled(hook), st.kind == removing:
		return working
	case sync.HealthyBy != 0:
		return stageHealthWait
	case awaitsHook && isStalled(hook):
		return stalled
	case sync.StopCause == wire.StopWriteBlocked:
		return stageStalledWrites
	case sync.Applied, awaitsHook && hasHook:
		return working
	case !sync.Writing:
		return stageBeforeWrites
	case sync.Lifecycle == wire.LifecycleInstall:
		// Another install would generate new passwords, and pods may have started with the first ones.
		return stageWriting
	}

	// A person may have interrupted the writes in order to revert them.
	return stageStalledWrites
}

// hookStages returns the stages of the sync's next hook.
func hookStages(sync *wire.AddonSync) (working, stalled stage) {
	if sync.Applied {
		return stagePostHook, stageStalledPostHook
	}

	return stagePreHook, stageStalledPreHook
}

func isStalled(hook wire.AddonHold) bool {
	return hook.Reason == wire.HookStalled || hook.Reason == wire.HookTimedOut
}

// isSafePoint reports whether a candidate may take over at this stage of a sync that has not failed.
func (s stage) isSafePoint() bool {
	return s != stagePreHook && s != stageWriting && s != stagePostHook
}

// hasWritten reports whether the sync may have changed the add-on's objects.
func (s stage) hasWritten() bool { return s >= stageWriting }
