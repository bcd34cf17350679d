package hooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// Succeeded applies the hook-succeeded delete policy to the given hooks, in reverse order. Call it only after all
// hooks of an event, such as pre-install, have run, because a later hook may need the object of an earlier one.
func (r *Runner) Succeeded(ctx context.Context, ran []Ran) error {
	var failures []error
	for _, h := range slices.Backward(ran) {
		failures = append(failures, r.finish(ctx, h, manifest.HookSucceeded))
	}
	return errors.Join(failures...)
}

// Failed applies the hook-failed policy to the failed hook, and the hook-succeeded policy to the hooks that ran
// before it. Unlike Helm, it deletes nothing while a Job or Pod that timed out is unfinished: the retry waits for it.
func (r *Runner) Failed(ctx context.Context, failed Ran, before []Ran) error {
	if job, err := r.unfinishedJob(ctx, failed.Hook, failed.Run); err != nil || job != nil {
		return err
	}
	failures := []error{r.finish(ctx, failed, manifest.HookFailed)}
	for _, h := range before {
		failures = append(failures, r.finish(ctx, h, manifest.HookSucceeded))
	}
	return errors.Join(failures...)
}

// finish deletes the object that this run of the hook created, if the hook has the given delete policy, and
// unless IsRetained. A Job that is not deleted gets its original ttlSecondsAfterFinished back (see minJobTTL).
func (r *Runner) finish(ctx context.Context, h Ran, policy manifest.DeletePolicy) error {
	h, _, err := r.lastAttempt(ctx, h)
	if err != nil {
		return err
	}
	o, err := h.object()
	if err != nil {
		return err
	}
	live, err := r.live(ctx, o)
	switch {
	case err != nil || live == nil || !h.isAttemptAt(live):
		return err
	case slices.Contains(h.DeletePolicies, policy) && !IsRetained(h.Hook, live):
		return r.remove(ctx, live)
	}
	return r.restoreTTL(ctx, live)
}

func (r *Runner) restoreTTL(ctx context.Context, live *unstructured.Unstructured) error {
	ttl, err := strconv.ParseInt(live.GetAnnotations()[addons.AnnotationHookTTL], 10, 64)
	if err != nil { // no original TTL is recorded, so the TTL was never raised
		return nil
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{addons.AnnotationHookTTL: nil}},
		"spec":     map[string]any{ttlField: ttl},
	})
	if err != nil {
		return fmt.Errorf("restore the TTL of hook %s: %w", manifest.IDOf(live), err)
	}
	err = r.Client.Patch(ctx, live, client.RawPatch(types.MergePatchType, patch), client.FieldOwner(addons.FieldManager))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("restore the TTL of hook %s: %w", manifest.IDOf(live), err)
	}
	return nil
}

// remove deletes a hook's object and waits until it is gone.
func (r *Runner) remove(ctx context.Context, live *unstructured.Unstructured) error {
	id, uid := manifest.IDOf(live), live.GetUID()
	err := r.Client.Delete(ctx, live, client.Preconditions{UID: &uid}, client.PropagationPolicy(metav1.DeletePropagationBackground))
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // on a conflict, another object has already replaced it
		return nil
	}
	if err != nil {
		return fmt.Errorf("delete hook %s: %w", id, err)
	}
	if err := r.waitDeleted(ctx, live); err != nil {
		return fmt.Errorf("wait for the deletion of hook %s: %w", id, err)
	}
	return nil
}
