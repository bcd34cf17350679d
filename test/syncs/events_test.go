//go:build verify

package syncs_test

import (
	"errors"
	"slices"
	"time"

	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/temporal"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// reactionTime is how long a stage lasts after an event. A cancellation reaches an activity with a heartbeat, which
// takes up to 5 seconds.
const reactionTime = 8 * time.Second

// reach fires the events of a stage that the sync of a version has reached. It reports whether there were any.
func (r *run) reach(at stage, version int) bool {
	events := slices.DeleteFunc(slices.Clone(r.due), func(e event) bool { return e.at != at })
	r.due = slices.DeleteFunc(r.due, func(e event) bool { return e.at == at })

	r.acting++
	defer func() { r.acting-- }()

	for i, e := range events {
		if i > 0 {
			r.pause(time.Second)
		}

		if !r.uninstalled {
			r.logf("EVENT %s at %s", e.do, at)
			r.act(e.do, version)
		}
	}

	return len(events) > 0
}

// awaitReaction prolongs the stage of a hook, so that Fairlead reacts to the events within it.
func (r *run) awaitReaction() {
	// An uninstall with a pre-delete hook waits for this one.
	if r.uninstalled {
		r.awaitBriefReaction(3 * reactionTime)
		return
	}

	r.awaitSourceShown()
	r.pause(reactionTime)
}

// awaitBriefReaction is awaitReaction for a stage that must end even if the status does not show the change in time.
func (r *run) awaitBriefReaction(limit time.Duration) {
	if r.waitUpTo(limit, r.hasShownSource) {
		r.pause(reactionTime)
	}
}

func (r *run) act(do action, version int) {
	switch do {
	case edit:
		r.define(r.newest + 1)
	case revert:
		r.define(1)
	case typo:
		r.defineTypo()
	case idleEdit:
		r.editIdly()
	case withdraw:
		r.withdrawEdit()
	case skipHooks:
		r.skipsHooks = true
		r.sourceShown = false
		r.sourceGeneration = r.patch(fields{"spec": fields{"skipHooks": true}}).Generation
	case raiseTimeout:
		r.inBackground(r.raiseHealthTimeout)
	case lowerTimeout:
		r.inBackground(r.lowerHealthTimeout)
	case raiseHookTimeout:
		r.raiseHookTimeout()
	case lowerHookTimeout:
		r.lowerHookTimeout()
	case annotate:
		r.annotate("example.com/ticket", time.Now().String())
	case retitle:
		r.patch(fields{"spec": fields{"description": time.Now().String()}})
	case suspend:
		r.suspend()
	case uninstall:
		r.uninstalled = true
		r.sourceShown = false
		r.annotate(addons.AnnotationUninstall, "true")
		r.check(r.kube.Delete(r.ctx, r.reference()))
	case killWorker:
		r.check(r.worker.restart())
	case refuseWrites:
		if !r.refused[version] {
			r.refusing = version
		}
	case breakNeighbour:
		r.neighbour.locked(r.neighbour.defineTypo)
	case repairNeighbour:
		r.repairNeighbour()
	case signalSync, cancelSync, terminateSync, terminateParent:
		err := r.actInTemporal(do)
		if _, closed := errors.AsType[*serviceerror.NotFound](err); closed {
			r.logf("%s came too late: %v", do, err)
		} else {
			r.check(err)
		}
	}
}

// suspend resumes before or after the end of the stage, depending on slowPods.
func (r *run) suspend() {
	r.patch(fields{"spec": fields{"suspend": true}})

	r.inBackground(func() {
		r.awaitSuspended()

		if r.slowPods {
			r.pause(reactionTime)
		}

		r.resume()
	})
}

func (r *run) awaitSuspended() {
	if !r.await(func() bool { return r.addon.Status.Phase == addons.PhaseSuspended || r.uninstalled || r.resumed() }) {
		r.report("not-suspended", "%s", describe(r.addon))
	}
}

func (r *run) resume() {
	r.logf("USER resumes")
	r.patch(fields{"spec": fields{"suspend": false}})
}

// inBackground lets the user act without prolonging the stage. The run does not end before f returns.
func (r *run) inBackground(f func()) {
	r.acting++
	r.spawn(func() {
		f()
		r.acting--
	})
}

// resumed reports whether the end of an overlapping suspension has already resumed the add-on.
func (r *run) resumed() bool { return r.addon.Generation >= r.generation && !r.addon.Spec.Suspend }

func (r *run) actInTemporal(do action) error {
	// The watch may not have shown the operation yet.
	a := r.reference()
	if err := r.kube.Get(r.ctx, client.ObjectKeyFromObject(a), a); err != nil {
		return err
	}

	if do == signalSync {
		if !a.RequiresHash() {
			r.recordApproval(a)
		}

		return r.temporal.SignalWorkflow(r.ctx, workflowID(a), "", wire.SignalSync, nil)
	}

	operation := a.Status.Operation
	if operation == "" {
		return serviceerror.NewNotFound("the status names no operation")
	}

	r.interrupted = operation
	r.retries++

	switch do {
	case cancelSync:
		return r.temporal.CancelWorkflow(r.ctx, operation, "")
	case terminateSync:
		return r.temporal.TerminateWorkflow(r.ctx, operation, "", "test")
	default:
		r.spawn(func() { r.refreshUnlessCanceled(operation) })
		return r.temporal.TerminateWorkflow(r.ctx, workflowID(a), "", "test")
	}
}

// refreshUnlessCanceled stands in for the sweep. An operation restarts its terminated parent only if the termination
// is what canceled it, which is uncertain if there is a second event.
func (r *run) refreshUnlessCanceled(operation string) {
	var err error

	r.unlocked(func() { err = r.temporal.GetWorkflow(r.ctx, operation, "").Get(r.ctx, nil) })

	if !temporal.IsCanceledError(err) || len(r.events) > 1 {
		r.refresh()
	}
}

func workflowID(a *addons.Addon) string {
	return wire.AddonID(wire.AddonRef{Name: a.Name, UID: string(a.UID)})
}
