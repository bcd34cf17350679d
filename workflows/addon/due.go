package addon

// This file has every change to the flags run.dirty and run.reclaimLater, which say when the Addon must be read again.

// noteChange makes a reconcile due, because a signal, a timer or a poll says that something has changed.
func (r *run) noteChange() { r.dirty = true }

// outdateClaim makes a reconcile due, because the run's own work or an error has made the last claim unreliable.
func (r *run) outdateClaim() { r.dirty = true }

// reconcileAfterwards asks for a reconcile once the current work has finished. It does not disturb that work.
func (r *run) reconcileAfterwards() { r.reclaimLater = true }

// finishWork makes the reconcile due that reconcileAfterwards has asked for.
func (r *run) finishWork() { r.dirty = r.dirty || r.reclaimLater }

// beginClaim notes that the coming claim, and the decision after it, cover all that has happened so far.
func (r *run) beginClaim() {
	r.dirty = false
	r.reclaimLater = false
}

// beginPeek notes that the running work is about to see the latest changes, whose reconcile follows that work.
func (r *run) beginPeek() {
	r.dirty = false
	r.reclaimLater = true
}

// inheritDue takes the flags from the other side of an operation.
func (r *run) inheritDue(h handover) {
	r.dirty = h.Dirty || len(h.Asks) > 0
	r.reclaimLater = h.ReclaimLater
}

// reconsiderCandidate has a waiting candidate planned again, because the sync may have reached a safe point.
func (o *execution) reconsiderCandidate() { o.dirty = o.dirty || o.Next != nil }
