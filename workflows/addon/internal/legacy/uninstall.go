package legacy

import (
	"cmp"
	"time"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

func describeUninstall(op *operation.Record, s *State, addon wire.AddonRef) {
	op.Type = wire.WorkflowAddonUninstall
	op.Summary = "Uninstall " + addon.Name
	op.Facts.Add("trigger", "the Addon was deleted with the annotation rendimiento.ai/uninstall")
	op.Facts.Add("revision", s.Stored.Revision)
}

// outcomeOfUninstall completes an uninstall once only the finalizer is left. Removing the annotation ends it early.
func outcomeOfUninstall(op *operation.Record, s *State, c wire.AddonClaim, next Step) operation.Outcome {
	switch reason := endOf(op, s, c, next, s.Sync != nil); {
	case reason == "":
		return operation.Outcome{}
	case next.Kind == Release && c.Uninstall:
		return operation.Done("uninstalled; retained: " + cmp.Or(s.Work.Kept, "nothing"))
	default:
		return op.Unfinished(reason)
	}
}

// nextOfDeletion returns the next step for an Addon that is being deleted. A requested uninstall or eject (a
// hand-over to Helm) runs first. The last step is Release, which removes the finalizer.
func nextOfDeletion(s State, c wire.AddonClaim, stop *stop, now time.Time) Step {
	switch {
	case !c.Uninstall && c.Waits == "" && (!c.Eject || s.Work.Ejected):
		return Step{Kind: Release}
	case stop != nil:
		return nextOfStop(s, c, stop, now)
	case c.Eject:
		return Step{Kind: Eject}
	}
	return nextOfUninstall(s, c)
}

func nextOfUninstall(s State, c wire.AddonClaim) Step {
	removing := "deleting the add-on's objects"
	if c.Dependents != "" {
		removing += ", which are needed by " + c.Dependents
	}
	if s.Sync == nil || s.Sync.Lifecycle != wire.LifecycleDelete {
		return Step{Kind: Begin, Sync: &wire.AddonSync{Lifecycle: wire.LifecycleDelete}}
	}
	if st := s.Stored.Sync; st == nil || st.ID != s.Sync.ID || s.Stored.Phase != wire.AddonUninstalling {
		status := s.status(c, wire.AddonUninstalling, s.progressMessage(c.Hooks, removing))
		return publishOr(s, status, Step{Kind: Park})
	}
	return s.afterProgress(s.nextToRemove(c), c, wire.AddonUninstalling, c.Hooks, removing)
}

// nextToRemove returns the next step of a running uninstall. The order is: pre-delete hooks, deletion of the
// objects, post-delete hooks, removal of the finalizer.
func (s *State) nextToRemove(c wire.AddonClaim) Step {
	if s.Work.HookFailed != "" {
		return s.afterFailedHook()
	}
	pre, post := splitHooks(c.Hooks)
	if !s.Sync.Applied {
		if step, ok := s.nextHook(pre, s.Sync.Pre); ok {
			return step
		}
		return Step{Kind: Remove}
	}
	if step, ok := s.nextHook(post, s.Sync.Post); ok {
		return step
	}
	return Step{Kind: Release}
}
