package health

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/workload"
)

// kindMapping is the REST mapping of a kind, or the error from resolving it.
type kindMapping struct {
	mapping *meta.RESTMapping
	err     error
	// check is the add-on's own health check for the kind, or nil.
	check *CustomCheck
	// hasConditions reads the kind's CRD at its first call.
	hasConditions func() bool
}

// mapKinds resolves each kind only once, because a mapper may repeat API discovery every time it is asked for a
// kind that is not served.
func mapKinds(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) map[schema.GroupKind]kindMapping {
	kinds := map[schema.GroupKind]kindMapping{}
	for _, o := range objects {
		if _, ok := kinds[o.GroupKind]; !ok {
			mapping, err := mapper.RESTMapping(o.GroupKind)
			kinds[o.GroupKind] = kindMapping{
				mapping: mapping, err: err, check: CheckFor(account.HealthChecks(ctx), o.GroupKind),
				hasConditions: sync.OnceValue(func() bool { return declaresConditions(ctx, reader, mapping) }),
			}
		}
	}
	return kinds
}

// checkObject reads one object and assesses it.
func checkObject(ctx context.Context, reader client.Reader, k kindMapping, o Owned, opts Options) (f finding, err error) {
	f.id = o.ID

	if k.err != nil {
		f.Verdict, err = readErrorVerdict(k, o, k.err)
		return f, err
	}

	live, err := read(ctx, reader, k, o.ID, opts)

	switch {
	case err != nil:
		f.Verdict, err = readErrorVerdict(k, o, err)
	case o.UID != "" && live.GetUID() != o.UID:
		f.Verdict = Verdict{addons.HealthMissing, "was deleted and recreated"}
	case k.check != nil && live.GetDeletionTimestamp() == nil:
		f.Verdict = byCheck(ctx, k.check, live, opts.Purpose)
		f.selector = workload.Selector(live)
	default:
		return byRules(ctx, reader, k, o, live, opts)
	}

	return f, err
}

// byRules judges an object by its status, and reads what it waits for if that is not enough.
func byRules(ctx context.Context, reader client.Reader, k kindMapping, o Owned, live *unstructured.Unstructured, opts Options) (finding, error) {
	id := o.ID
	f := finding{id: id, selector: workload.Selector(live)}
	f.Verdict, f.assumed = judgeOwned(o, live, opts)
	f.advisory = isGuess(live, f.Verdict, opts) && !IsFreshChange(o.Changed)
	_, isWorkload := capacityOf(live)
	silent := f.Status == addons.HealthHealthy && f.assumed

	switch {
	case isInferredFailure(live, f.Verdict, opts):
		f.inferred = addons.InferredFailure
	case silent && opts.Purpose == 0 && isStillPending(ctx, o, live):
		f.Verdict = stillPending(live)
		f.inferred = addons.InferredPending
	case silent && opts.Purpose != Rollback && isUnanswered(o, live) && k.hasConditions():
		f.Verdict = Verdict{addons.HealthProgressing, "its controller has not written a status yet"}
	case id.GroupKind.String() == "Pod" && f.Status != addons.HealthHealthy:
		var pod corev1.Pod

		err := runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, &pod)
		f.podProblem = new(problemOf([]corev1.Pod{pod}))

		return f, err
	case f.Status != addons.HealthProgressing, live.GetDeletionTimestamp() != nil:
	case isWorkload && opts.Created.Get(id) == nil: // a new workload has no pods yet
		all, err := workload.PodsOf(ctx, reader, live)
		f.Verdict, f.pods = judgePods(ctx, live, f.Verdict, workload.Count(live, all, time.Now()))
		f.podProblem = new(problemOf(all.Items))

		return f, err
	case id.GroupKind.String() == "PersistentVolumeClaim" && !account.IsInherited(ctx) && awaitsConsumer(ctx, reader, live):
		f.Verdict = Verdict{Status: addons.HealthHealthy}
	}

	return f, nil
}

// isInferredFailure reports whether a verdict holds the upgrades of dependents. Gateways and routes do not.
func isInferredFailure(live *unstructured.Unstructured, v Verdict, opts Options) bool {
	return v.Status == addons.HealthDegraded && isGuess(live, v, opts) && !isGatewayAPI(live)
}

// awaitsConsumer reports whether a claim is unbound by design, because no pod with it has been scheduled. It returns
// false if the StorageClass cannot be read.
func awaitsConsumer(ctx context.Context, reader client.Reader, claim *unstructured.Unstructured) bool {
	class := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass"}}
	unused := claim.GetAnnotations()["volume.kubernetes.io/selected-node"] == "" && field(claim, ".spec.volumeName") == ""

	return unused && reader.Get(ctx, client.ObjectKey{Name: field(claim, ".spec.storageClassName")}, class) == nil &&
		field(class, ".volumeBindingMode") == "WaitForFirstConsumer"
}

// byCheck judges an object by the add-on's own check. An expression gives no cause, so byCheck adds that of a Ready
// condition.
func byCheck(ctx context.Context, check *CustomCheck, live *unstructured.Unstructured, purpose Purpose) (v Verdict) {
	v = evaluate(ctx, check, live, purpose)
	if c, ok := conditionOf(live, "Ready"); ok && c.status != "True" && v.Status != addons.HealthHealthy {
		v.Message += "; " + c.describe()
	}
	return v
}

// read gets an object. For Secrets and ConfigMaps, whose data may be sensitive or large, it gets only the
// metadata, unless a health check needs the data.
func read(ctx context.Context, reader client.Reader, k kindMapping, id manifest.ID, opts Options) (*unstructured.Unstructured, error) {
	if response := opts.Created.Get(id); response != nil {
		return response, nil
	}

	// A manifest may have another API version than the preferred one, for which the rules and checks are written.
	gvk := k.mapping.GroupVersionKind
	if known := opts.Read[id]; known != nil && known.GroupVersionKind() == gvk {
		return known, nil
	}

	key := client.ObjectKey{Namespace: id.Namespace, Name: id.Name}
	if k.check != nil || gvk.Group != "" || gvk.Kind != "Secret" && gvk.Kind != "ConfigMap" {
		live := &unstructured.Unstructured{}
		live.SetGroupVersionKind(gvk)
		return live, reader.Get(ctx, key, live)
	}
	partial := &metav1.PartialObjectMetadata{}
	partial.SetGroupVersionKind(gvk)
	if err := reader.Get(ctx, key, partial); err != nil {
		return nil, err
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(partial)
	return &unstructured.Unstructured{Object: object}, err
}

// readErrorVerdict converts the error from reading an object into a verdict. An error that is not specific to
// the object or its kind, such as an API server outage, is returned instead.
func readErrorVerdict(k kindMapping, o Owned, err error) (Verdict, error) {
	switch {
	case meta.IsNoMatchError(err), isNotServed(err):
		return Verdict{addons.HealthUnknown, "its API is not served: " + o.GroupKind.String()}, nil
	case apierrors.IsNotFound(err) && o.Ends:
		return Verdict{Status: addons.HealthHealthy}, nil
	case apierrors.IsNotFound(err):
		return Verdict{addons.HealthMissing, "does not exist"}, nil
	case apierrors.IsForbidden(err):
		return Verdict{addons.HealthUnknown, "no permission to get " + permission(k, o)}, nil
	case isExtensionGroup(o.Group) && isDown(err):
		// For example, an aggregated API server is down, or a conversion webhook fails.
		return Verdict{addons.HealthUnknown, "its API is unavailable: " + err.Error()}, nil
	default:
		return Verdict{}, err
	}
}

func isDown(err error) bool {
	switch apierrors.ReasonForError(err) {
	case metav1.StatusReasonServiceUnavailable, metav1.StatusReasonInternalError,
		metav1.StatusReasonTimeout, metav1.StatusReasonServerTimeout:
		return true
	default:
		return false
	}
}

// isNotServed reports whether err is the 404 for an unknown API path. Unlike the 404 for a missing object, its
// body is not a Status.
func isNotServed(err error) bool {
	return apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
}

// isExtensionGroup reports whether an API group is added to Kubernetes, by a CRD or an aggregated API server. Such
// a group can fail on its own, whereas built-in groups fail only when the whole API server does.
func isExtensionGroup(group string) bool { return !scheme.Scheme.IsGroupRegistered(group) }

func permission(k kindMapping, o Owned) string {
	what := o.GroupKind.String()
	if k.mapping != nil {
		what = k.mapping.Resource.GroupResource().String()
	}
	if o.Namespace == "" {
		return what
	}
	return what + " in namespace " + o.Namespace
}
