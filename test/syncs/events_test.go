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

// awaitReaction prolongs a stage, so that Fairlead reacts to the events within it. After an edit or an uninstall,
// it first waits up to the limit for the status to show that change.
func (r *run) awaitReaction(limit time.Duration) {
	planned := func() bool {
		if r.uninstalled {
			return r.addon.Status.Phase == addons.PhaseUninstalling
		}

		return summaryOf(r.addon).Pending == revision(r.defined) || r.addon.Status.Revision == revision(r.defined)
	}

	if r.hasTypo || r.waitUpTo(limit, planned) {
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
	case annotate:
		r.annotate("example.com/ticket", time.Now().String())
	case retitle:
		r.patch(fields{"spec": fields{"description": time.Now().String()}})
	case suspend:
		r.suspend()
	case uninstall:
		r.uninstalled = true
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
	r.acting++

	r.spawn(func() {
		if !r.await(func() bool { return r.addon.Status.Phase == addons.PhaseSuspended || r.uninstalled || r.resumed() }) {
			r.report("not-suspended", "%s", describe(r.addon))
		}

		if r.slowPods {
			r.pause(reactionTime)
		}

		r.logf("USER resumes")
		r.patch(fields{"spec": fields{"suspend": false}})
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
		r.recordApproval(a)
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
