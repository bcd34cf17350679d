package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/kube"
)

const parallelWrites = 8

// conflictBackoff is the retry schedule for an Addon update that hits a conflict. An Addon's workflow writes the
// status in bursts, and each write can cause a conflict, so the retries must outlast a burst.
var conflictBackoff = wait.Backoff{Steps: 9, Duration: 10 * time.Millisecond, Factor: 2, Jitter: 0.1}

// apply executes the plan and records the outcome in it. It continues after errors, but skips the Addons that
// depend on one whose write failed. An Addon that the API server rejects as invalid does not block its dependents.
func (a *Activities) apply(ctx context.Context, p *plan) {
	for _, addon := range p.reverts {
		if err := a.stopUninstall(ctx, addon); client.IgnoreNotFound(err) != nil {
			p.reason, p.err = reasonApplyFailed, fmt.Errorf("stop the uninstall of Addon %s: %w", addon.Name, err)
		} else {
			p.reverted = append(p.reverted, addon.Name)
		}
	}
	if err := a.announceUninstalls(ctx, p); err != nil {
		// The order of the uninstalls would be unknown, so they wait for the retry.
		p.reason, p.err, p.removals = reasonApplyFailed, err, nil
	}
	a.holdPrunes(ctx, p)
	graph, failed := p.dependencies(), map[string]bool{}
	for _, wave := range graph.waves(p.writes) {
		a.writeAll(ctx, p, slices.DeleteFunc(wave, func(w write) bool { return graph.reaches(w.name, failed, map[string]bool{}) }), failed)
	}
	a.releasePrunes(ctx, p)
	for _, r := range p.removals {
		if err := a.remove(ctx, r); client.IgnoreNotFound(err) != nil {
			p.reason, p.err = reasonApplyFailed, fmt.Errorf("delete Addon %s: %w", r.addon.Name, err)
		} else {
			p.removed = append(p.removed, r.addon.Name)
		}
	}
}

// writeAll performs the writes concurrently and records their outcomes in p. If the API server rejects a
// definition as invalid, writeAll adds it to p.invalid. After any other error, it adds the Addon's name to
// `failed`, and that write is retried later.
func (a *Activities) writeAll(ctx context.Context, p *plan, writes []write, failed map[string]bool) {
	errs := make([]error, len(writes))
	var writers errgroup.Group
	writers.SetLimit(parallelWrites)
	for i, w := range writes {
		writers.Go(func() error {
			errs[i] = a.write(ctx, p, w)
			return nil
		})
	}
	_ = writers.Wait()
	for i, w := range writes {
		switch err := errs[i]; {
		case err == nil:
			p.applied = append(p.applied, w.name)
		case apierrors.IsInvalid(err), apierrors.IsBadRequest(err):
			p.invalid = append(p.invalid, addons.InvalidFile{File: w.file, Addon: w.name, Message: w.file + ": " + err.Error()})
		default:
			p.reason, p.err, failed[w.name] = reasonApplyFailed, fmt.Errorf("apply %s: %w", w.file, err), true
		}
	}
}

// stopUninstall removes the uninstall annotation from an Addon that is being deleted, so that its remaining
// objects are retained. It is called when the Addon's definition file has been restored.
func (a *Activities) stopUninstall(ctx context.Context, addon *addons.Addon) error {
	return a.withLatest(ctx, addon, func(live *addons.Addon) error {
		patch := client.MergeFromWithOptions(live.DeepCopy(), client.MergeFromWithOptimisticLock{})
		delete(live.Annotations, addons.AnnotationUninstall)

		return a.client.Patch(ctx, live, patch, kube.FieldOwner)
	})
}

func (a *Activities) write(ctx context.Context, p *plan, w write) error {
	// Strict, so that an outdated CRD reports a new field instead of dropping it.
	const strict = client.FieldValidation(metav1.FieldValidationStrict)
	if w.current == nil {
		created := p.merge(w, &addons.Addon{})
		defer a.seen.record(created)
		return a.client.Create(ctx, created, kube.FieldOwner, strict)
	}
	return a.withLatest(ctx, w.current, func(live *addons.Addon) error {
		*live = *p.merge(w, live)
		return a.client.Update(ctx, live, kube.FieldOwner, strict)
	})
}

// remove deletes an Addon whose definition was removed from git. It first sets the uninstall annotation if the
// commit requests an uninstall, and clears the annotation otherwise. The deletion is conditional on the
// resourceVersion, so the annotation cannot change in between.
func (a *Activities) remove(ctx context.Context, r removal) error {
	return a.withLatest(ctx, r.addon, func(live *addons.Addon) error {
		patch := client.MergeFromWithOptions(live.DeepCopy(), client.MergeFromWithOptimisticLock{})
		delete(live.Annotations, addons.AnnotationUninstall)
		if r.uninstalls() {
			metav1.SetMetaDataAnnotation(&live.ObjectMeta, addons.AnnotationUninstall, "true")
		}
		metav1.SetMetaDataAnnotation(&live.ObjectMeta, request.AnnotationRemovedBy, truncateLine(r.author))

		if err := a.client.Patch(ctx, live, patch, kube.FieldOwner); err != nil {
			return err
		}
		return a.client.Delete(ctx, live, client.Preconditions{UID: &live.UID, ResourceVersion: &live.ResourceVersion})
	})
}

// withLatest passes a copy of an Addon to a callback that writes it with an optimistic lock. After a conflict, it tries
// again with the latest version. It fails if the Addon's UID, owning GitSync or source annotation changed since the plan
// was made.
func (a *Activities) withLatest(ctx context.Context, planned *addons.Addon, change func(*addons.Addon) error) error {
	origin := func(a *addons.Addon) [4]string {
		return [4]string{string(a.UID), a.Labels[addons.LabelGitOps], a.Labels[addons.LabelGitSync], a.Annotations[addons.AnnotationSource]}
	}

	unchanged := planned.DeepCopy()
	defer a.seen.record(unchanged)

	if err := change(unchanged); !apierrors.IsConflict(err) {
		return err
	}

	return retry.RetryOnConflict(conflictBackoff, func() error {
		var live addons.Addon
		if err := a.client.Get(ctx, client.ObjectKeyFromObject(planned), &live); err != nil {
			return err
		}
		defer a.seen.record(&live)
		if origin(&live) != origin(planned) {
			return errors.New("the Addon changed during the sync")
		}
		return change(&live)
	})
}
