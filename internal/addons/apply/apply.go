// Package apply executes a plan. It writes an object only if the change still matches the plan.
package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

const (
	// parallel is the number of concurrent writes within a stage.
	parallel = 8
	// maxAttempts bounds the attempts to write or delete one object. After a conflict, the object is replanned
	// and tried again.
	maxAttempts = 10
)

// Applier applies plans. Its methods are idempotent.
type Applier struct {
	plan.Planner

	// Progress, if set, receives a message for each write and wait.
	Progress func(string)
	// GoneWithin is the timeout for a deletion to complete. Zero means 2 minutes.
	GoneWithin time.Duration
	// ServedWithin extends the wait for the kinds of deferred objects.
	ServedWithin time.Duration
	// Installs is set during an install, in which Helm continues after a failed creation too.
	Installs bool
	// OverwritesDrift, if set, selects the objects that are created or updated even if they have drifted since the plan.
	// It must be nil for a plan that a person has approved. It is called concurrently.
	OverwritesDrift func(manifest.ID) bool
	// Created, if set, collects the responses to creations.
	Created *manifest.CreatedObjects
	// RecordJob, if set, receives the inventory entry of each Job with a TTL as soon as that Job is written. Its error
	// counts as the Job's. It is called concurrently.
	RecordJob func(context.Context, plan.Owned) error
}

// Done is the result of applying one object.
type Done struct {
	ID  manifest.ID
	UID types.UID
	// Written is false if the object was already in the planned state.
	Written bool
	// Warns is set if there is a warning to report: either replanning the object produced a different warning
	// than the plan shows, or the plan skips the object because of an error (see plan.Item.Failed).
	Warns bool
}

// Apply creates, updates and replaces the objects in `part`, which is a subset of the rendered objects (r.Set). It
// groups them into stages by kind, in Helm's install order. The stages run in sequence, and the objects within a
// stage are written concurrently. Even on an error, Apply returns the objects that it completed.
// A failed write does not always stop the later stages (see continuesAfter), but nothing is deleted after it.
//
// An existing object is replanned just before its write. If the result differs from the reviewed plan, the error
// wraps a *MovedError. Objects that the plan leaves unchanged are not checked again.
func (a *Applier) Apply(ctx context.Context, r plan.Request, planned *plan.Plan, part []manifest.Object) ([]Done, error) {
	items := map[manifest.ID]plan.Item{}
	for _, item := range planned.Items {
		items[item.ID] = item
	}
	rechecks := a.Rechecks(r)
	var all []Done
	var failed plan.Errors

	// A chart's crds folder may have been an earlier part.
	applied := slices.DeleteFunc(slices.Clone(r.Set.Objects), func(o manifest.Object) bool { return !o.CRD })

	for _, stage := range stagesOf(part, items) {
		if len(failed) > 0 {
			stage = slices.DeleteFunc(slices.Clone(stage), func(o manifest.Object) bool { return deletes(items[o.ID()]) })
		}

		if err := a.awaitKinds(ctx, stage, applied, items); err != nil {
			return all, withEarlier(failed, err)
		}

		done, err := a.applyStage(ctx, rechecks, items, stage)
		all = append(all, done...)
		var refused plan.Errors
		if errors.As(err, &refused) && !errors.As(err, new(*MovedError)) && a.continuesAfter(refused, items) {
			failed = append(failed, refused...)
			err = nil
		}
		if err != nil {
			return all, withEarlier(failed, err)
		}

		stage = completed(stage, done)
		applied = append(applied, stage...)
		a.allowCRDsToStart(ctx, stage)
	}

	a.awaitHookKinds(ctx, r.Set.Hooks, applied)

	return all, withEarlier(failed, nil)
}

// applyStage concurrently applies objects that do not depend on each other.
func (a *Applier) applyStage(ctx context.Context, rechecks *plan.Rechecks, items map[manifest.ID]plan.Item, objects []manifest.Object) ([]Done, error) {
	var mu sync.Mutex
	var all []Done
	err := forEachObject(ctx, objects, func(o manifest.Object) error {
		item, ok := items[o.ID()]
		if !ok {
			return errNotPlanned
		}
		if err := a.deleteBlockers(ctx, rechecks, items, item); err != nil {
			return err
		}

		done, err := a.applyItem(ctx, rechecks, item)
		if err == nil && item.Content != "" && !isDone(item) && a.RecordJob != nil {
			err = a.RecordJob(ctx, plan.Owned{ID: item.ID, UID: done.UID, Content: item.Content})
		}

		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, done)
		}
		return err
	})
	return all, err
}

// deleteBlockers prunes the objects that conflict with item (listed in item.After), and waits until they are
// deleted.
func (a *Applier) deleteBlockers(ctx context.Context, rechecks *plan.Rechecks, items map[manifest.ID]plan.Item, item plan.Item) error {
	if len(item.After) == 0 {
		return nil
	}
	blockers := &plan.Plan{}
	for _, id := range item.After {
		blockers.Items = append(blockers.Items, items[id])
	}
	return a.Prune(ctx, rechecks.Request, blockers)
}

// forEachObject calls f for every object, with bounded concurrency. It continues after a failure, so that all errors are
// reported together.
func forEachObject(ctx context.Context, objects []manifest.Object, f func(manifest.Object) error) error {
	var mu sync.Mutex
	var failed failures
	var group errgroup.Group
	group.SetLimit(parallel)
	for _, o := range objects {
		group.Go(func() error {
			if err := f(o); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed.add(o.ID(), err)
			}
			return nil
		})
	}
	_ = group.Wait() // the errors are in failed
	return failed.err(ctx)
}

// applyItem brings the object of item to its planned state.
func (a *Applier) applyItem(ctx context.Context, rechecks *plan.Rechecks, item plan.Item) (Done, error) {
	if isDone(item) {
		return Done{ID: item.ID, UID: item.UID, Warns: item.Failed != ""}, nil
	}

	if item.Deferred && a.isMisplaced(item) {
		return Done{}, &changedError{item, item}
	}

	if body := rechecks.Creation(item); body != nil {
		// Fast path: create a new object without replanning it. If someone has created the object since the plan
		// was computed, the write fails. After any failure, checkAndWrite replans the object and finds the cause.
		if uid, err := a.write(ctx, rechecks.Request, item, body); err == nil {
			a.report("%s: %s", item.Action, item.ID)
			return Done{ID: item.ID, UID: uid, Written: true}, nil
		}
	}
	return a.checkAndWrite(ctx, rechecks, item)
}

// checkAndWrite plans the object again, and writes it if the outcome is still the reviewed one.
func (a *Applier) checkAndWrite(ctx context.Context, rechecks *plan.Rechecks, item plan.Item) (Done, error) {
	for attempt := range maxAttempts {
		fresh, body, err := rechecks.Item(ctx, item)
		switch {
		case err != nil:
			return Done{}, err
		case isDone(fresh):
			return Done{ID: item.ID, UID: fresh.UID, Warns: fresh.Warning != item.Warning}, nil
		case fresh.Blocked != "":
			return Done{}, errors.New(fresh.Blocked)
		case !matchesPlan(item, fresh) && !a.overwritesDrift(item, fresh):
			return Done{}, &changedError{item, fresh}
		}

		// Another writer may change the object during every dry run. The UID remains as a precondition.
		if attempt == maxAttempts-1 && a.overwritesDrift(item, fresh) && fresh.Action == plan.Update && !fresh.Rewrites {
			body.SetResourceVersion("")
		}

		uid, err := a.write(ctx, rechecks.Request, fresh, body)
		switch {
		case err == nil:
			a.report("%s: %s", fresh.Action, item.ID)
			return Done{ID: item.ID, UID: uid, Written: true, Warns: fresh.Warning != item.Warning}, nil
		case !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err):
			return Done{}, fmt.Errorf("apply the object: %w", rechecks.Hidden(item.ID, err))
		}
	}
	return Done{}, errBusy
}

// isDone reports whether item needs no write. An Unmarked object is unchanged, but must still be written to add
// the add-on's ownership metadata.
func isDone(item plan.Item) bool {
	return item.Action == plan.Unchanged && !item.Unmarked && item.Blocked == ""
}

// matchesPlan reports whether an object may still be written after it was replanned. The parameter planned is the
// item that was reviewed, and fresh is the result of replanning. They match if the change is the same or is
// already complete. A planned replacement also matches a creation, because an interrupted replacement may have
// deleted the old object already. A forced replacement matches only while the Job is finished.
func matchesPlan(planned, fresh plan.Item) bool {
	same := fresh.Hash == planned.Hash && fresh.Forced == planned.Forced

	return same || fresh.Action == plan.Unchanged || (planned.Action == plan.Replace && fresh.Action == plan.Create)
}

// overwritesDrift reports whether an object may be written whatever its live values are. It must not have changed in a
// way that needs a decision, such as an adoption or a replacement.
func (a *Applier) overwritesDrift(planned, fresh plan.Item) bool {
	plain := func(item plan.Item) bool {
		return (item.Action == plan.Create || item.Action == plan.Update) && item.Approval == "" && !item.Adopts
	}

	return a.OverwritesDrift != nil && a.OverwritesDrift(planned.ID) && plain(planned) && plain(fresh) && !plan.IsAddon(fresh.Owner)
}

// write sends body to the API server and returns the object's UID. The parameter fresh is the object's most
// recent plan item. The write fails with a conflict if the live object changed after that item was computed.
func (a *Applier) write(ctx context.Context, r plan.Request, fresh plan.Item, body *unstructured.Unstructured) (types.UID, error) {
	resource, err := a.resource(fresh.ID, fresh.Version)
	if err != nil {
		return "", err
	}
	if fresh.Action == plan.Replace {
		if !r.ReplaceAllowed && !fresh.Forced {
			return "", errReplaceNotAllowed
		}
		if err := a.removeForReplacement(ctx, resource, fresh); err != nil {
			return "", err
		}
		body = withoutIdentity(body)
	}
	if fresh.Rewrites {
		return rewrite(ctx, resource, fresh, body)
	}
	if fresh.Migrates {
		version, err := a.inheritFields(ctx, resource, fresh)
		if err != nil {
			return "", err
		}
		body.SetResourceVersion(version)
	}
	written, err := put(ctx, resource, fresh, body)
	if err != nil {
		return "", err
	}
	if fresh.Action == plan.Create {
		a.Created.Add(fresh.ID, written)
	}
	return written.GetUID(), nil
}

// put writes body with server-side apply, except when it creates a shared object. A shared object only has to
// exist, and any add-on may own it. put uses Create for it, so that the write fails if another add-on has created
// the object in the meantime.
func put(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item, body *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if fresh.Shared && fresh.Action == plan.Create {
		return resource.Create(ctx, body, metav1.CreateOptions{FieldManager: addons.FieldManager})
	}
	return resource.Apply(ctx, fresh.ID.Name, body, metav1.ApplyOptions{FieldManager: cmp.Or(fresh.Manager, addons.FieldManager), Force: true})
}

// withoutIdentity returns a copy of body without UID and resourceVersion, for recreating the object.
func withoutIdentity(body *unstructured.Unstructured) *unstructured.Unstructured {
	body = body.DeepCopy()
	unstructured.RemoveNestedField(body.Object, "metadata", "uid")
	unstructured.RemoveNestedField(body.Object, "metadata", "resourceVersion")
	return body
}

func (a *Applier) resource(id manifest.ID, version string) (dynamic.ResourceInterface, error) {
	mapping, err := a.Mapper.RESTMapping(id.GroupKind, version)
	switch {
	case err != nil:
		return nil, fmt.Errorf("find its API: %w", err)
	case mapping.Scope.Name() == meta.RESTScopeNameRoot:
		return a.Client.Resource(mapping.Resource), nil
	}
	return a.Client.Resource(mapping.Resource).Namespace(id.Namespace), nil
}

func (a *Applier) report(format string, args ...any) {
	if a.Progress != nil {
		a.Progress(fmt.Sprintf(format, args...))
	}
}

var (
	errNotPlanned        = errors.New("the object is not in the plan")
	errBusy              = errors.New("repeated write conflicts; another controller keeps changing the object")
	errReplaceNotAllowed = errors.New("it can only be replaced, which replacePolicy does not allow")
)
