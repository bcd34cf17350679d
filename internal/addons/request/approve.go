package request

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/kube"
)

// This file, with approve_*.go, records and verifies the approval of an Addon's pending plan.

// Reasons why a plan cannot be approved.
var (
	// ErrGone means that the Addon does not exist.
	ErrGone = errors.New("the add-on does not exist")
	// ErrDeleting means that the Addon is being deleted.
	ErrDeleting = errors.New("the add-on is being deleted")
	// ErrSuspended means that the Addon is suspended or paused.
	ErrSuspended = errors.New("the add-on is suspended")
	// ErrNoPlan means that no plan is waiting for approval, or that the plan is blocked.
	ErrNoPlan = errors.New("no plan is waiting for approval")
	// ErrOtherPlan means that the pending plan differs from the requested one.
	ErrOtherPlan = errors.New("a different plan is pending")
	// ErrHashRequired means that the request names no plan, and the pending one could lose data.
	ErrHashRequired = api.ErrHashRequired
)

// ApprovalClient reads and patches Addons. It must bypass the cache.
type ApprovalClient interface {
	Getter
	Patcher
}

// Approval identifies the plan to approve and the approver.
type Approval struct {
	// Plan is the hash of the plan. Empty means the plan in the status, and "none" that the request may only retry.
	Plan string
	// Unnamed is true if the requester named no plan, and Plan is the one that was pending when the request arrived.
	Unnamed bool
	// Who is the approver's name, which is recorded in the history.
	Who string
	// Sign computes a keyed hash. Set it only if Who is authenticated: a signed approval is recorded as
	// verified.
	Sign func([]byte) string
}

// Approve records the approval on the Addon, unless it is already recorded, and returns the Addon. Approving a
// failed plan again triggers an immediate retry. If the add-on or its tests have failed and no plan is pending, a request
// without a plan retries them. If uid is set, an Addon with a different UID yields ErrGone.
func Approve(ctx context.Context, c ApprovalClient, name, uid string, r Approval) (*addons.Addon, error) {
	var a addons.Addon
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		a = addons.Addon{}
		if err := c.Get(ctx, client.ObjectKey{Name: name}, &a); err != nil {
			return err
		}
		plan, err := planToApprove(&a, uid, r.Plan)
		retries := errors.Is(err, ErrNoPlan) && (r.Plan == "" || r.Plan == api.NoPlan)

		switch {
		case retries && awaitsRetry(&a):
			// Unlike spec.syncRequest, this cannot approve the plan that the retry finds.
			before := a.DeepCopy()
			metav1.SetMetaDataAnnotation(&a.ObjectMeta, addons.AnnotationRefresh, rand.Text())

			return c.Patch(ctx, &a, client.MergeFrom(before), kube.FieldOwner)
		case retries && a.Status.FailedTests():
			before := a.DeepCopy()
			a.Spec.SyncRequest = max(a.Spec.SyncRequest, a.Status.AppliedSyncRequest+1)
			return c.Patch(ctx, &a, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
		case err != nil || alreadyApproved(&a, plan, r) && !failed(&a):
			return err
		case (r.Plan == "" || r.Unnamed) && a.RequiresHash():
			return api.HashRequired(name, plan)
		}
		return write(ctx, c, &a, plan, r)
	})
	if apierrors.IsNotFound(err) {
		err = ErrGone
	}
	if err != nil {
		return nil, fmt.Errorf("request a sync of add-on %s: %w", name, err)
	}
	return &a, nil
}

// planToApprove returns the hash of the plan to approve.
func planToApprove(a *addons.Addon, uid, requested string) (string, error) {
	pending := ""
	if a.Status.Plan != nil {
		pending = a.Status.Plan.Hash
	}

	switch err := requireActive(a, uid); {
	case err != nil:
		return "", err
	case requested != "" && requested == a.Spec.Approve && pending == "":
		return requested, nil // the plan was already approved and applied, so a repeated call succeeds
	case pending == "", halted(a):
		return "", fmt.Errorf("%w: it is %s%s", ErrNoPlan, describePhase(a), NoPlanRemedy(a))
	case requested != "" && requested != pending:
		return "", fmt.Errorf("%w: the pending plan is %s, not %s: review it with `fairlead addon diff %s` and approve that plan", ErrOtherPlan, pending, requested, a.Name)
	}
	return pending, nil
}

// requireActive returns why a cannot be synced at all, or nil.
func requireActive(a *addons.Addon, uid string) error {
	switch {
	case uid != "" && string(a.UID) != uid:
		return ErrGone
	case !a.DeletionTimestamp.IsZero():
		return ErrDeleting
	case a.Suspended():
		return fmt.Errorf("%w: set spec.suspend to false, and remove the annotation %s", ErrSuspended, addons.AnnotationPaused)
	}

	return nil
}

// NoPlanRemedy returns a message suffix with advice for an add-on that has no plan to approve, or "" if there is no
// advice.
func NoPlanRemedy(a *addons.Addon) string {
	switch {
	case halted(a):
		return "; approving the plan does not unblock it"
	case awaitsRetry(a):
		return "; to retry now, name no plan: `fairlead addon sync " + a.Name + "`"
	}
	return ""
}

// failed reports whether the last attempt to sync the current generation failed.
func failed(a *addons.Addon) bool {
	return awaitsRetry(a) && a.Status.ObservedGeneration == a.Generation
}

func awaitsRetry(a *addons.Addon) bool {
	return a.Status.Summarize().WaitingFor == addons.WaitingForRetry
}

// halted reports whether the workflow has stopped the add-on with nothing to wait for, as for a cycle in dependsOn.
// No approval overrides such a reason.
func halted(a *addons.Addon) bool {
	return (a.Status.Phase == addons.PhaseBlocked || a.Status.Phase == addons.PhaseError) && a.Status.Summarize().WaitingFor == ""
}

// alreadyApproved reports whether plan has an approval that r must not overwrite. The first approver is
// retained, except that a verified approval replaces an unverified one.
func alreadyApproved(a *addons.Addon, plan string, r Approval) bool {
	if a.Spec.Approve != plan {
		return false
	}
	if r.Sign == nil {
		return true
	}
	recorded, _ := readRecord(a)
	return recorded.Plan == plan && recorded.verified(a, r.Sign)
}

func write(ctx context.Context, c ApprovalClient, a *addons.Addon, plan string, r Approval) error {
	before := a.DeepCopy()
	if a.Spec.Approve == plan && failed(a) {
		a.Spec.SyncRequest++ // the spec must change to trigger a retry
	}
	if !alreadyApproved(a, plan, r) {
		annotation, err := newRecord(a, plan, r)
		if err != nil {
			return err
		}
		metav1.SetMetaDataAnnotation(&a.ObjectMeta, addons.AnnotationApprovedBy, annotation)
	}
	a.Spec.Approve = plan
	// The optimistic lock prevents approving on the basis of an Addon that has changed since it was read.
	return c.Patch(ctx, a, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
}
