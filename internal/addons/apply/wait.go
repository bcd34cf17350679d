package apply

import (
	"cmp"
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/temporal/outcome"
)

const (
	// pollInterval is the interval between checks while waiting.
	pollInterval     = 250 * time.Millisecond
	slowPollInterval = 3 * time.Second
	// servedTimeout is how long the API server may take to serve a new kind.
	servedTimeout = time.Minute
	// minWait ensures that an object is still checked after its deadline. The time may have been used up by another
	// worker, or by the waits for other objects that are deleted together with it.
	minWait = time.Second
)

// waitForCRDs waits until the CRDs among the applied objects are established. It then waits until their kinds appear
// in API discovery, which happens slightly later.
func (a *Applier) waitForCRDs(ctx context.Context, applied []manifest.Object) error {
	var kinds []schema.GroupVersionKind
	for _, o := range applied {
		if !manifest.IsDefinition(o.GroupVersionKind().GroupKind()) {
			continue
		}
		a.report("wait until %s is served", o.ID())
		live, err := a.waitEstablished(ctx, o)
		if err != nil {
			return err
		}
		kinds = append(kinds, servedKinds(live)...)
	}

	return a.waitServed(ctx, kinds, servedTimeout)
}

// waitServed waits until the kinds appear in API discovery.
func (a *Applier) waitServed(ctx context.Context, kinds []schema.GroupVersionKind, timeout time.Duration) error {
	if len(kinds) == 0 {
		return nil
	}

	var missing error

	// Each check repeats API discovery, so a long wait checks less often.
	interval := pollInterval
	if timeout > servedTimeout {
		interval = slowPollInterval
	}

	since, done := outcome.BeginWait(ctx, "the discovery of "+kinds[0].String())
	defer done()

	err := wait.PollUntilContextTimeout(ctx, interval, remaining(since.Add(timeout)), true, func(context.Context) (bool, error) {
		meta.MaybeResetRESTMapper(a.Mapper)
		for _, k := range kinds {
			switch _, missing = a.Mapper.RESTMapping(k.GroupKind(), k.Version); {
			case meta.IsNoMatchError(missing):
				return false, nil
			case missing != nil:
				return false, missing
			}
		}
		return true, nil
	})
	if wait.Interrupted(err) && ctx.Err() == nil {
		return fmt.Errorf("a new kind is still missing from API discovery after %s: %w", timeout, missing)
	}
	return err
}

// servedKinds returns the served versions of the kind that a CRD defines.
func servedKinds(o *unstructured.Unstructured) []schema.GroupVersionKind {
	group, _, _ := unstructured.NestedString(o.Object, "spec", "group")
	kind, _, _ := unstructured.NestedString(o.Object, "spec", "names", "kind")
	versions, _, _ := unstructured.NestedSlice(o.Object, "spec", "versions")
	var all []schema.GroupVersionKind
	for _, v := range versions {
		v, _ := v.(map[string]any)
		if name, _ := v["name"].(string); v["served"] == true {
			all = append(all, schema.GroupVersionKind{Group: group, Version: name, Kind: kind})
		}
	}
	return all
}

// waitEstablished waits until the CRD o is established, and returns the live object.
func (a *Applier) waitEstablished(ctx context.Context, o manifest.Object) (live *unstructured.Unstructured, err error) {
	resource, err := a.resource(o.ID(), o.GroupVersionKind().Version)
	if err != nil {
		return nil, err
	}
	lastMessage := "it has no conditions yet"

	since, done := outcome.BeginWait(ctx, o.ID().String())
	defer done()

	err = wait.PollUntilContextTimeout(ctx, pollInterval, remaining(since.Add(servedTimeout)), true, func(ctx context.Context) (bool, error) {
		if live, err = resource.Get(ctx, o.GetName(), metav1.GetOptions{}); err != nil {
			return false, err
		}
		ok, message := established(live)
		if message != "" {
			lastMessage = message
		}
		return ok, nil
	})
	if wait.Interrupted(err) && ctx.Err() == nil {
		err = fmt.Errorf("%s is not served after %s: %s", o.ID(), servedTimeout, lastMessage)
	}
	return live, err
}

func established(live *unstructured.Unstructured) (ok bool, message string) {
	conditions, _, _ := unstructured.NestedSlice(live.Object, "status", "conditions")
	for _, c := range conditions {
		c, _ := c.(map[string]any)
		switch {
		case c["type"] == "Established" && c["status"] == "True":
			return true, ""
		case c["status"] == "False":
			message = fmt.Sprint(c["message"])
		}
	}
	return false, message
}

// removeForReplacement deletes the plan item's object and waits until it is gone. A StatefulSet's pods are
// orphaned, so that the new StatefulSet adopts them. Other dependents, such as a Job's pods, are deleted.
func (a *Applier) removeForReplacement(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item) error {
	policy := metav1.DeletePropagationBackground
	if fresh.ID.GroupKind == (schema.GroupKind{Group: "apps", Kind: "StatefulSet"}) {
		policy = metav1.DeletePropagationOrphan
	}
	if err := a.remove(ctx, resource, fresh, policy); err != nil {
		return err
	}

	// This wait is not handed over, because another worker could not write an object that is terminating.
	return a.waitDeleted(ctx, resource, fresh.ID, fresh.UID, time.Now().Add(a.deletionTimeout()))
}

// remove deletes the plan item's object. It fails with a conflict if the live UID or resourceVersion differs from
// the item's.
func (a *Applier) remove(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item, policy metav1.DeletionPropagation) error {
	err := resource.Delete(ctx, fresh.ID.Name, metav1.DeleteOptions{
		Preconditions: &metav1.Preconditions{UID: &fresh.UID, ResourceVersion: &fresh.ResourceVersion}, PropagationPolicy: &policy,
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// waitDeleted waits for the object's deletion until the deadline, and reports the finalizers that block it.
func (a *Applier) waitDeleted(ctx context.Context, resource dynamic.ResourceInterface, id manifest.ID, uid types.UID, deadline time.Time) error {
	var blockers []string
	reported := false

	err := wait.PollUntilContextTimeout(ctx, pollInterval, remaining(deadline), true, func(ctx context.Context) (bool, error) {
		live, err := resource.Get(ctx, id.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) || err == nil && live.GetUID() != uid {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		if blockers = live.GetFinalizers(); !reported && len(blockers) > 0 {
			reported = true
			a.report("%s is being deleted; waiting for finalizers %q", id, blockers)
		}
		return false, nil
	})
	if wait.Interrupted(err) && ctx.Err() == nil {
		return fmt.Errorf("still terminating after %s, blocked by finalizers %q", a.deletionTimeout(), blockers)
	}
	return err
}

func remaining(deadline time.Time) time.Duration { return max(time.Until(deadline), minWait) }

func (a *Applier) deletionTimeout() time.Duration { return cmp.Or(a.GoneWithin, 2*time.Minute) }
