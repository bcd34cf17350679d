package hooks

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// Stop deletes the unfinished Jobs and Pods that any run (execution) of the hook h has created. It passes each
// object's run ID to the callback `spared`, and leaves the object alone if the callback returns true. Stop is
// idempotent.
func (r *Runner) Stop(ctx context.Context, h manifest.Hook, spared func(run string) bool) error {
	if !runsToCompletion(h.Unstructured) {
		return nil
	}
	all, err := r.objectsOf(ctx, h)
	if err != nil {
		return err
	}
	for i := range all {
		live := &all[i]
		if !unfinished(live) || spared(runOf(live)) {
			continue
		}
		if err := r.remove(ctx, live); err != nil {
			return err
		}
	}
	return nil
}

// objectsOf returns the objects that any run of h has created.
func (r *Runner) objectsOf(ctx context.Context, h manifest.Hook) ([]unstructured.Unstructured, error) {
	// With generateName, each run has a different name.
	all, err := r.listLike(ctx, h)
	return slices.DeleteFunc(all, func(live unstructured.Unstructured) bool { return !createdByAnyRun(h, &live) }), err
}

// listLike returns the add-on's objects that have the kind and namespace of h.
func (r *Runner) listLike(ctx context.Context, h manifest.Hook) ([]unstructured.Unstructured, error) {
	var all unstructured.UnstructuredList
	all.SetGroupVersionKind(h.GroupVersionKind())
	err := r.Client.List(ctx, &all, client.InNamespace(h.GetNamespace()), client.MatchingLabels{addons.LabelAddon: r.Addon})
	if err != nil {
		return nil, fmt.Errorf("find earlier runs of hook %s: %w", h.ID(), err)
	}
	return all.Items, nil
}

// createdByAnyRun reports whether any run of h created the live object. It reads the run ID from the object's
// annotation, and checks that h would give its object the same name in that run.
func createdByAnyRun(h manifest.Hook, live *unstructured.Unstructured) bool {
	o, err := Ran{Hook: h, Run: runOf(live)}.object()
	return err == nil && o.GetName() == live.GetName()
}

// unfinished reports whether a Job or Pod has neither succeeded nor failed. One that is being deleted can still
// be unfinished.
func unfinished(live *unstructured.Unstructured) bool {
	done, _, err := completion(live)
	return !done && (err == nil || errors.Is(err, errGone))
}
