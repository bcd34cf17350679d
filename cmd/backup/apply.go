package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// annotationUnfinished marks an Addon that the restore has paused, as opposed to one that a user paused. The
// restore resumes such Addons once it has written every object and status.
const annotationUnfinished = "fairlead.example.com/restore-unfinished"

// conflictBackoff retries writes that conflict with a worker's. A worker updates a new object several times in
// quick succession, and the retries must outlast that.
var conflictBackoff = wait.Backoff{Steps: 12, Duration: 10 * time.Millisecond, Factor: 1.7, Jitter: 0.2}

// apply executes the plan. Workers may be running and the restore may be interrupted, so every write leaves the
// cluster in a state that is safe indefinitely and from which a second run can continue.
func (p *plan) apply(ctx context.Context, c client.Client) error {
	if p.takesOver() {
		if err := kube.TakeOver(ctx, c, p.ClusterID, time.Time{}); err != nil {
			return err
		}
	}
	if err := p.createNamespaces(ctx, c); err != nil {
		return err
	}
	return p.writeObjects(ctx, c)
}

// finish records the end of a takeover. Until then, another run continues the restore and starts the cooldowns.
func (p *plan) finish(ctx context.Context, c client.Client) error {
	if !p.takesOver() {
		return nil
	}
	return kube.TakeOver(ctx, c, p.ClusterID, time.Now())
}

// takesOver reports whether the restore changes the cluster's ID, or continues a restore that did.
func (p *plan) takesOver() bool {
	return p.only == nil && (p.liveID != p.ClusterID || p.takeover.ClusterID != "" && p.takeover.Finished.IsZero())
}

func (p *plan) createNamespaces(ctx context.Context, c client.Client) error {
	for _, o := range p.create {
		if name := o.GetNamespace(); !p.namespaces[name] {
			if err := c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}); client.IgnoreAlreadyExists(err) != nil {
				return fmt.Errorf("create namespace %s: %w", name, err)
			}
			p.namespaces[name] = true
		}
	}
	return nil
}

func (p *plan) writeObjects(ctx context.Context, c client.Client) error {
	// An interrupted run may have created an object without its status.
	alreadyCreated := slices.DeleteFunc(slices.Clone(p.retain), func(o *object) bool { return !p.restored(p.live[idOf(o)]) })
	all := slices.Concat(p.replace, p.create, alreadyCreated)
	for _, kind := range restoreOrder {
		err := each(ctx, ofKind(all, kind), func(ctx context.Context, o *object) error {
			if err := p.write(ctx, c, o); err != nil {
				return fmt.Errorf("restore %s: %w", idOf(o), err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}

	if err := p.restoreOwners(ctx, c, all); err != nil {
		return err
	}

	return each(ctx, ofKind(all, kindAddon), func(ctx context.Context, o *object) error {
		if err := unpause(ctx, c, o); err != nil {
			return fmt.Errorf("resume %s: %w", idOf(o), err)
		}
		return nil
	})
}

// write creates or replaces o, unless an earlier run did, and restores its status.
func (p *plan) write(ctx context.Context, c client.Client, o *object) error {
	live := p.live[idOf(o)]
	if !p.restored(live) {
		replace := live != nil
		live = p.prepare(o)
		if err := create(ctx, c, live, replace); err != nil {
			return err
		}
	}

	if patch := client.MergeFrom(live.DeepCopy()); o.GroupVersionKind() == kindGitSync && kube.SetOrigin(live, live.GetUID(), "") {
		if err := c.Patch(ctx, live, patch, kube.FieldOwner); err != nil {
			return err
		}
	}
	return restoreStatus(ctx, c, o, live)
}

// create creates o. If `replace` is set, it first deletes the existing object, and retries if a worker recreates
// the object in between. Updating the object instead would not always work: the Secret that holds the key of the
// add-ons' manifest store (storage.KeySecret) is immutable.
func create(ctx context.Context, c client.Client, o *object, replace bool) error {
	return retry.OnError(conflictBackoff, func(err error) bool { return replace && apierrors.IsAlreadyExists(err) }, func() error {
		if replace {
			if err := c.Delete(ctx, o.DeepCopy()); client.IgnoreNotFound(err) != nil {
				return err
			}
		}
		// Strict, so that an outdated CRD reports a new field instead of dropping it.
		return c.Create(ctx, o, kube.FieldOwner, client.FieldValidation(metav1.FieldValidationStrict))
	})
}

// prepare returns the object to create for the saved object o. It drops the owner references: they hold the
// owners' old UIDs, so the garbage collector would delete the object. See restoreOwners.
func (p *plan) prepare(o *object) *object {
	out := o.DeepCopy()
	delete(out.Object, "metadata")
	delete(out.Object, "status")
	out.SetNamespace(o.GetNamespace())
	out.SetName(o.GetName())
	out.SetLabels(o.GetLabels())
	annotations := map[string]string{}
	maps.Copy(annotations, o.GetAnnotations())
	annotations[annotationRestored] = p.id
	// The origin annotation holds the object's UID from before the restore. If that differs from the current UID,
	// a worker treats the object as a restored copy and waits for the rest of the backup. Remove the annotation to
	// skip the wait, since restoreOrder creates dependencies first. A Managed Proxy gets the annotation back
	// below, because the old UID identifies its instance.
	delete(annotations, kube.AnnotationOrigin)
	if o.GroupVersionKind() == kindAddon && annotations[addons.AnnotationPaused] != "true" {
		annotations[addons.AnnotationPaused], annotations[annotationUnfinished] = "true", "true"
	}
	out.SetAnnotations(annotations)
	if o.GroupVersionKind() == kindProxy && stringAt(o, "spec", "mode") != string(crawl.ModeExternal) && o.GetUID() != "" {
		recorded := kube.OriginOf(o)
		uid := cmp.Or(recorded.UID, types.UID(stringAt(o, "status", "instanceUID")), o.GetUID())
		kube.SetOrigin(out, uid, cmp.Or(recorded.Cluster, p.ClusterID))
		out.SetFinalizers([]string{crawl.Finalizer})
	}
	return out
}

// restoreStatus copies the status of the saved object o to its counterpart in the cluster, `live`. If `live` already
// has a usable status, it adds only what a worker cannot find out; see lacksStatus.
func restoreStatus(ctx context.Context, c client.Client, o, live *object) error {
	status, ok := o.DeepCopy().Object["status"].(map[string]any)
	if !ok {
		return nil
	}
	// These fields record what the workflow last reconciled. Remove them, so that the starter treats the object as
	// changed and signals its workflow.
	delete(status, "observedInputs")
	delete(status, "observedGeneration")
	if stringAt(o, "spec", "list", "secretRef", "name") != "" {
		// The revision is the Secret's old resourceVersion. The timeline would take the new one for an import.
		unstructured.RemoveNestedField(status, "list", "revision")
	}
	return retry.RetryOnConflict(conflictBackoff, func() error {
		if lacksStatus(live, o) {
			if sequence := intAt(o, "status", "sequence"); sequence > 0 {
				status["sequence"] = max(sequence, intAt(live, "status", "sequence")) + 1
			}

			live.Object["status"] = status
		} else if !restoreWorkflows(o, live) {
			return nil
		}

		err := c.Status().Update(ctx, live, kube.FieldOwner)
		if apierrors.IsConflict(err) {
			return cmp.Or(c.Get(ctx, client.ObjectKeyFromObject(live), live), err)
		}
		return err
	})
}

func lacksStatus(live, o *object) bool {
	if live.GetAnnotations()[annotationUnfinished] != "" {
		return true
	}

	// The CRDs' default status has only this field.
	written, _, _ := unstructured.NestedMap(live.Object, "status")
	delete(written, "observedGeneration")

	// A worker may already have written a Proxy's status, without the saved instances. Overwrite that status, unless
	// the worker has looked up the instance at its provider. The lookup leaves one of two marks:
	//   - If the instance exists, status.instanceUID is set.
	//   - If the instance is gone, the origin annotation holds the Proxy's own UID, so kube.IsRestored is false.
	return len(written) == 0 || hasInstances(o) && !hasInstances(live) && kube.IsRestored(live) && stringAt(live, "status", "instanceUID") == ""
}

// restoreWorkflows names the creating workflow in the instances that a worker has already adopted, and reports whether
// it changed `live`.
func restoreWorkflows(o, live *object) (changed bool) {
	for _, saved := range instancesOf(o) {
		for _, adopted := range instancesOf(live) {
			// A replacement has its predecessor's name.
			identity := []string{"provider", "place", "name", "incarnation"}
			same := !slices.ContainsFunc(identity, func(field string) bool { return adopted[field] != saved[field] })

			if same && adopted["workflow"] == nil && saved["workflow"] != nil {
				adopted["workflow"] = saved["workflow"]
				changed = true
			}
		}
	}

	return changed
}

func hasInstances(o *object) bool { return len(instancesOf(o)) > 0 }

// instancesOf returns the entries of status.instances, without copying them.
func instancesOf(o *object) (instances []map[string]any) {
	field, _, _ := unstructured.NestedFieldNoCopy(o.Object, "status", "instances")
	entries, _ := field.([]any)

	for _, entry := range entries {
		if instance, ok := entry.(map[string]any); ok {
			instances = append(instances, instance)
		}
	}

	return instances
}

func unpause(ctx context.Context, c client.Client, o *object) error {
	live := o.DeepCopy()
	if err := c.Get(ctx, client.ObjectKeyFromObject(o), live); err != nil || live.GetAnnotations()[annotationUnfinished] == "" {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:null,%q:null}}}`, addons.AnnotationPaused, annotationUnfinished)
	return c.Patch(ctx, live, client.RawPatch(types.MergePatchType, patch), kube.FieldOwner)
}

func stringAt(o *object, path ...string) string {
	s, _, _ := unstructured.NestedString(o.Object, path...)
	return s
}

func intAt(o *object, path ...string) int64 {
	n, _, _ := unstructured.NestedInt64(o.Object, path...)
	return n
}
