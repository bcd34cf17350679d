package hooks

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// minJobTTL is the minimum ttlSecondsAfterFinished with which a hook Job is created, so that the cluster does
// not delete the Job before its result is recorded. Runner.finish restores the rendered TTL afterwards.
const minJobTTL = time.Hour

// maxName and maxNamePrefix bound the name of a hook that sets generateName. The name is that prefix followed by a
// hash of the run ID. maxName is the Kubernetes limit for the name of a Job.
const maxName, maxNamePrefix = 63, 55

// maxRunID bounds a run ID, in bytes.
const maxRunID = 512

const ttlField = "ttlSecondsAfterFinished"

// ensure returns the Kubernetes object for this run of the hook, and creates it if needed. If an object with that
// name exists but this run did not create it, ensure replaces it; see replace.
func (r *Runner) ensure(ctx context.Context, h Ran) (*unstructured.Unstructured, error) {
	o, err := h.object()
	if err != nil {
		return nil, err
	}
	live, err := r.live(ctx, o)
	if err != nil {
		return nil, err
	}

	switch {
	case live == nil:
	case live.GetDeletionTimestamp() != nil && !runsToCompletion(live):
		if err := r.waitDeleted(ctx, live); err != nil {
			return nil, err
		}
	case h.isCreatorOf(live):
		return live, nil
	default:
		return r.replace(ctx, h, o, live)
	}

	return r.create(ctx, h, o)
}

func (r *Runner) create(ctx context.Context, h Ran, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	err := r.Client.Create(ctx, o, client.FieldOwner(addons.FieldManager))
	if apierrors.IsAlreadyExists(err) { // an earlier attempt may have succeeded
		if live, readErr := r.live(ctx, o); readErr == nil && live != nil && h.isCreatorOf(live) {
			return live, nil
		}
	}
	switch {
	case apierrors.IsInvalid(err) || apierrors.IsBadRequest(err):
		return nil, r.failure(manifest.IDOf(o), "was refused: "+err.Error())
	case err != nil:
		return nil, fmt.Errorf("create hook %s: %w", manifest.IDOf(o), err)
	}
	return o, nil
}

// object returns the manifest for this run of h.
func (h Ran) object() (*unstructured.Unstructured, error) {
	if h.Run == "" || len(h.Run) > maxRunID || !utf8.ValidString(h.Run) {
		return nil, fmt.Errorf("hook %s: run ID %q is not a string of 1 to %d bytes", h.ID(), h.Run, maxRunID)
	}
	o := h.DeepCopy()
	if o.GetName() == "" { // a deterministic name makes retries idempotent
		sum := sha256.Sum256([]byte(h.Run))
		o.SetName(o.GetGenerateName()[:min(len(o.GetGenerateName()), maxNamePrefix)] + hex.EncodeToString(sum[:])[:maxName-maxNamePrefix])
	}
	marks := map[string]string{}
	maps.Copy(marks, o.GetAnnotations())

	marks[addons.AnnotationHookRun] = h.Run
	if ttl, ok := ttlOf(o); ok && ttl < int64(minJobTTL.Seconds()) {
		marks[addons.AnnotationHookTTL] = strconv.FormatInt(ttl, 10)
		if err := unstructured.SetNestedField(o.Object, int64(minJobTTL.Seconds()), "spec", ttlField); err != nil {
			return nil, fmt.Errorf("hook %s: %w", h.ID(), err)
		}
	}
	o.SetAnnotations(marks)
	return o, nil
}

// ttlOf returns the ttlSecondsAfterFinished of a Job, if it has a valid one.
func ttlOf(o *unstructured.Unstructured) (int64, bool) {
	spec, _ := o.Object["spec"].(map[string]any)
	ttl, ok := spec[ttlField].(int64)
	return ttl, ok && isJob(o)
}

// isCreatorOf reports whether this run of the hook created the object `live`.
func (h Ran) isCreatorOf(live *unstructured.Unstructured) bool { return runOf(live) == h.Run }

// live reads o from the cluster, and returns nil if it does not exist.
func (r *Runner) live(ctx context.Context, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(o.GroupVersionKind())
	err := r.Client.Get(ctx, client.ObjectKeyFromObject(o), live)
	switch {
	case apierrors.IsNotFound(err) || meta.IsNoMatchError(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read hook %s: %w", manifest.IDOf(o), err)
	}
	return live, nil
}

// replace puts o in the place of an existing object with the hook's name. It returns a *FailedError instead if the
// object is a CRD or belongs to another add-on, or if it must be deleted and no delete policy of the hook applies.
func (r *Runner) replace(ctx context.Context, h Ran, o, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	owner := live.GetLabels()[addons.LabelAddon]

	switch {
	case owner != "" && owner != r.Addon:
		return nil, r.failure(h.ID(), "was not created: an object with that name belongs to add-on "+owner)
	case manifest.IsDefinition(h.ID().GroupKind):
		// Applying it in place would bypass the approval of a change that drops fields.
		return nil, r.failure(h.ID(), "was not created: it exists already, and a hook never replaces a CRD; make it an ordinary object of the chart")
	case IsRetained(h.Hook, live):
		return o, r.applyInPlace(ctx, o, live)
	case !h.mayReplace(live) && !r.wasRegular(h, live):
		return nil, r.failure(h.ID(), "was not created: it exists already, and no "+string(manifest.BeforeHookCreation)+
			" policy allows replacing it; delete it, or add the policy to the chart")
	}

	if err := r.remove(ctx, live); err != nil {
		return nil, err
	}

	return r.create(ctx, h, o)
}

// wasRegular reports whether h is an Argo CD hook whose live object was applied as a regular one: by an earlier sync, or
// by Helm before the adoption. No delete policy has had a chance to remove it.
func (r *Runner) wasRegular(h Ran, live *unstructured.Unstructured) bool {
	release := h.GetAnnotations()[manifest.HelmReleaseName]
	inRelease := release != "" && live.GetAnnotations()[manifest.HelmReleaseName] == release

	return manifest.IsArgoHook(h.Object) && runOf(live) == "" && (inRelease || live.GetLabels()[addons.LabelAddon] == r.Addon)
}

// mayReplace reports whether h has the policy before-hook-creation, or the one that its earlier object has escaped.
// The cleanup is skipped while a Job is running, and if a sync is interrupted.
func (h Ran) mayReplace(live *unstructured.Unstructured) bool {
	escaped := manifest.HookSucceeded
	if runsToCompletion(live) && (unfinished(live) || hasFailed(live)) {
		escaped = manifest.HookFailed
	}
	return slices.Contains(h.DeletePolicies, manifest.BeforeHookCreation) || runOf(live) != "" && slices.Contains(h.DeletePolicies, escaped)
}

// Works reports whether h is a Job or a Pod, which run to completion.
func Works(h manifest.Hook) bool { return runsToCompletion(h.Unstructured) }

func runsToCompletion(o *unstructured.Unstructured) bool { return isJob(o) || isPod(o) }

func isJob(o *unstructured.Unstructured) bool {
	return o.GroupVersionKind().GroupKind().String() == "Job.batch"
}

func isPod(o *unstructured.Unstructured) bool {
	return o.GroupVersionKind().GroupKind().String() == "Pod"
}
