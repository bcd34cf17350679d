package request

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// This file deletes an Addon, with or without uninstalling its objects.
//
// An uninstall takes two writes: one sets the uninstall annotation, and one deletes the Addon. After a crash
// between them the annotation remains, so a later kubectl delete of the Addon also deletes its objects. To finish
// the uninstall, repeat the request. To cancel it, run "kubectl annotate addon NAME rendimiento.ai/uninstall-".

// AnnotationRemovedBy names who requested an Addon's deletion, for the activity timeline.
const AnnotationRemovedBy = "rendimiento.ai/removed-by"

// AnnotationRetainedObjects is set on an Addon whose uninstall has ended, just before the Addon is gone. It names the
// objects that remain, for the activity timeline.
const AnnotationRetainedObjects = "rendimiento.ai/retained-objects"

// Reasons why an Addon cannot be deleted.
var (
	// ErrAlreadyDeleting means that the Addon is already being deleted with the opposite uninstall setting.
	ErrAlreadyDeleting = errors.New("the add-on is already being deleted")
	// ErrDefinedInGit means that the Addon is defined in git, so the next sync would recreate it.
	ErrDefinedInGit = errors.New("the add-on is defined in git")
)

// unmarkTimeout bounds the removal of the uninstall annotation after a failed deletion.
const unmarkTimeout = 5 * time.Second

// conflictBackoff retries for about 2.5 s. Setting the uninstall annotation makes the add-on's workflow update the
// status, and each update can cause a conflict. The retries must continue until those updates have stopped.
func conflictBackoff() wait.Backoff {
	return wait.Backoff{Steps: 9, Duration: 10 * time.Millisecond, Factor: 2, Jitter: 0.1}
}

// RemovalClient reads, patches and deletes Addons. It must bypass the cache.
type RemovalClient interface {
	Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error
	Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error
	Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error
}

// Remove deletes the named Addon and, if uninstall is true, its objects. It returns the Addon as it was when
// deleted, and succeeds if the same kind of deletion is already in progress. If the error is ErrAlreadyDeleting or
// ErrDefinedInGit, the Addon is returned too.
// It records the requester in AnnotationRemovedBy.
func Remove(ctx context.Context, c RemovalClient, name string, uninstall bool, requester string) (*addons.Addon, error) {
	r := removal{client: c, name: name, uninstall: uninstall, requester: requester}
	err := retry.RetryOnConflict(conflictBackoff(), func() error { return r.attempt(ctx) })
	if apierrors.IsNotFound(err) {
		err = ErrGone
	}
	if err == nil {
		return &r.addon, nil
	}
	if r.marked {
		err = errors.Join(err, r.unmark(context.WithoutCancel(ctx)))
	}
	err = fmt.Errorf("delete Addon %s: %w", name, err)
	if errors.Is(err, ErrAlreadyDeleting) || errors.Is(err, ErrDefinedInGit) {
		return &r.addon, err
	}
	return nil, err
}

type removal struct {
	client    RemovalClient
	name      string
	uninstall bool
	requester string

	addon addons.Addon
	// marked is true if this removal may have set the uninstall annotation.
	marked bool
	// uid is the UID of the Addon when it was first read.
	uid types.UID
}

// attempt reads, annotates and deletes the Addon. It returns a conflict if the Addon changes in between, which
// is common because the workflow reacts to the annotation.
func (r *removal) attempt(ctx context.Context) error {
	r.addon = addons.Addon{}
	if err := r.client.Get(ctx, client.ObjectKey{Name: r.name}, &r.addon); err != nil {
		return err
	}
	if r.uid != "" && r.addon.UID != r.uid {
		return ErrGone // the Addon was deleted and recreated
	}
	r.uid = r.addon.UID
	switch {
	case !r.addon.DeletionTimestamp.IsZero() && r.addon.Uninstalls() == r.uninstall:
		return nil
	case !r.addon.DeletionTimestamp.IsZero():
		return ErrAlreadyDeleting
	case r.addon.Labels[addons.LabelGitOps] == "true":
		return ErrDefinedInGit
	}
	if err := r.mark(ctx); err != nil {
		return err
	}
	// Delete only if the Addon is unchanged. Otherwise the uninstall annotation could change before the Delete takes
	// effect: another writer may edit it, or r.unmark may remove it while a timed-out Delete is still in flight.
	version := r.addon.ResourceVersion
	return r.client.Delete(ctx, &r.addon, client.Preconditions{UID: &r.uid, ResourceVersion: &version})
}

// mark annotates the Addon with the requester, and with whether its deletion uninstalls.
func (r *removal) mark(ctx context.Context) error {
	if r.addon.Uninstalls() == r.uninstall && (r.requester == "" || r.addon.Annotations[AnnotationRemovedBy] == r.requester) {
		return nil
	}
	before := r.addon.DeepCopy()
	if r.requester != "" {
		metav1.SetMetaDataAnnotation(&r.addon.ObjectMeta, AnnotationRemovedBy, r.requester)
	}
	if r.uninstall {
		metav1.SetMetaDataAnnotation(&r.addon.ObjectMeta, addons.AnnotationUninstall, "true")
	} else {
		delete(r.addon.Annotations, addons.AnnotationUninstall)
	}
	// marked is set before the patch, because a request that gets no response may still have been applied.
	r.marked = r.marked || r.uninstall
	err := r.client.Patch(ctx, &r.addon, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		r.marked = false
	}
	return err
}

// unmark removes the annotations that mark set, unless the Addon is being deleted.
func (r *removal) unmark(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, unmarkTimeout)
	defer cancel()
	err := retry.RetryOnConflict(conflictBackoff(), func() error {
		var a addons.Addon
		if err := r.client.Get(ctx, client.ObjectKey{Name: r.name}, &a); err != nil {
			return client.IgnoreNotFound(err)
		}
		if a.UID != r.uid || !a.DeletionTimestamp.IsZero() || !a.Uninstalls() {
			return nil
		}
		before := a.DeepCopy()
		delete(a.Annotations, addons.AnnotationUninstall)
		delete(a.Annotations, AnnotationRemovedBy)
		return r.client.Patch(ctx, &a, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
	})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("remove annotation %s, or the next deletion uninstalls the add-on: %w", addons.AnnotationUninstall, err)
	}
	return nil
}
