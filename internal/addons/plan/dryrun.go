package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// maxAttempts bounds how often an object is reread because it changed between the read and the dry run.
const maxAttempts = 5

var errBusy = errors.New("repeated dry-run conflicts; another controller keeps changing the object")

// forecast is the predicted state of an object after it is applied. Its fields `unverified` and `immutable` are
// copied to Item.Unverified and Item.Immutable.
type forecast struct {
	planned    map[string]any
	unverified string
	immutable  []string
	// confirmed is set if planned is the result of a dry run on the live object.
	confirmed bool
	// after lists the conflicting objects that must be pruned before this object can be applied.
	after []manifest.ID
}

// simulate uses a dry run to predict the result of applying t. If a dry run is not possible, the forecast is the
// rendered object, marked unverified. The caller passes a warning in `caveat` if the same plan changes the
// object's CRD. The dry run is then unreliable, because the API server checks it against the old CRD.
func (s *session) simulate(ctx context.Context, t *target, caveat string) (forecast, error) {
	desired := t.Object.Object
	if t.unservedReason != "" {
		return forecast{planned: desired, unverified: t.unservedReason}, nil
	}
	namespace := manifest.ID{GroupKind: namespaceKind, Name: t.id.Namespace}
	if t.live == nil && s.index.absent[namespace] {
		return forecast{planned: desired, unverified: namespace.String() + " is created by the same plan"}, nil
	}
	// The planner normally drops the fields of a chart's object that the API server rejects as unknown. Strict mode
	// prevents that when the CRD is about to change, because the new CRD may declare those fields.
	t.strict = caveat != ""
	t.fixed = nil
	result, err := s.dryRun(ctx, t)
	if ctx.Err() != nil {
		return forecast{}, ctx.Err()
	}
	if blockers := s.blockers(t, err); len(blockers) > 0 {
		return s.planAfterBlockers(ctx, t, blockers, err)
	}

	if fields := immutableFields(err); len(fields) > 0 && s.mayRetainImmutable(t) {
		return s.planAroundImmutable(ctx, t, fields, caveat)
	}

	return s.interpret(ctx, t, result, err, caveat)
}

// interpret turns the outcome of a dry run into a forecast.
func (s *session) interpret(ctx context.Context, t *target, result *unstructured.Unstructured, err error, caveat string) (forecast, error) {
	switch fields, reason := immutableFields(err), s.unverifiedReason(err, t.id, caveat); {
	case err == nil && t.live == nil:
		// The object is new. Use the rendered object instead of the dry run's result, because values that the
		// server assigns, such as IP addresses, differ at each dry run.
		return forecast{planned: t.Object.Object, unverified: caveat}, nil
	case err == nil:
		return forecast{planned: result.Object, unverified: caveat, confirmed: true}, nil
	case t.live != nil && len(fields) > 0:
		return s.planReplacement(ctx, t, fields, caveat)
	case reason != "":
		return forecast{planned: s.predict(t), unverified: reason}, nil
	}

	return forecast{}, s.explainRejection(t, err)
}

// explainRejection adds context to the error of a failed dry run. For a kind that is no longer served, the API
// server returns a plain 404 page instead of a Status.
func (s *session) explainRejection(t *target, err error) error {
	if apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse) {
		s.rediscover()

		return cmp.Or(s.unservedVersion(t, err), fmt.Errorf("the cluster does not serve its kind any more: %w", err))
	}

	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return &MissingError{Entry: TerminatingEntry(t.id.Namespace), Err: fmt.Errorf("dry run: %w", err)}
	}

	if apierrors.IsNotFound(err) && isAboutResource(err, "namespaces") {
		return &MissingError{Entry: MissingObject(namespaceKind.Kind, "", t.id.Namespace), Err: fmt.Errorf("%w: set createNamespace, or create the namespace", err)}
	}
	return fmt.Errorf("dry run: %w", err)
}

// isAboutResource reports whether err concerns an object of the given resource.
func isAboutResource(err error, resource string) bool {
	status := apierrors.APIStatus(nil)
	return errors.As(err, &status) && status.Status().Details != nil && status.Status().Details.Kind == resource
}

// dryRun dry-runs the write of t against exactly the version in t.live. It rereads the object and retries if
// that version is outdated.
func (s *session) dryRun(ctx context.Context, t *target) (*unstructured.Unstructured, error) {
	for range maxAttempts {
		// A shared object is only created if it is missing. An existing one is left unchanged, because applying it
		// would remove the fields that another add-on set.
		if t.Shared && t.live != nil && t.manager == "" {
			return t.live, nil
		}
		result, err := s.dryWrite(ctx, t)
		if !t.outdated(result, err) {
			return result, err
		}
		if err := t.read(ctx); err != nil {
			return nil, err
		}
	}
	return nil, errBusy
}

// outdated reports whether the outcome of a dry run shows that t.live is stale or was never read, so that the
// object must be read and the dry run repeated.
func (t *target) outdated(result *unstructured.Unstructured, err error) bool {
	appeared := t.live == nil && (apierrors.IsAlreadyExists(err) || err == nil && result.GetResourceVersion() != "")
	return appeared || apierrors.IsConflict(err) || err != nil && t.unread
}

// dryWrite returns the object that writing t would produce.
func (s *session) dryWrite(ctx context.Context, t *target) (*unstructured.Unstructured, error) {
	t.rewrite = nil
	result, err := s.dryApply(ctx, t)
	for s.tolerate(t, err) {
		result, err = s.dryApply(ctx, t)
	}
	// If the apply is rejected as invalid, retry with a strategic merge, as Helm uses.
	//
	// A merge cannot change immutable fields either. So after an error about those, retry only if the manifest has
	// duplicate list entries. dryApply may have changed an immutable list by removing the duplicates, whereas the
	// merge preserves them.
	if t.live != nil && !t.Shared && apierrors.IsInvalid(err) && (len(immutableFields(err)) == 0 || len(t.duplicates()) > 0) {
		return s.mergeLikeHelm(ctx, t, err)
	}
	if err == nil && s.adopts(t) {
		result, err = s.migrate(ctx, t, result)
	}
	if err != nil {
		return nil, err
	}
	return s.amend(ctx, t, result)
}

func (s *session) dryApply(ctx context.Context, t *target) (*unstructured.Unstructured, error) {
	body := s.body(t)
	for _, f := range t.duplicates() {
		f.dropDuplicates(body.Object)
	}
	result, err := t.resource.Apply(ctx, t.id.Name, body, metav1.ApplyOptions{FieldManager: cmp.Or(t.manager, addons.FieldManager), Force: true, DryRun: []string{metav1.DryRunAll}})
	// A shared object is written with a create, so an account that may create namespaces need not patch them.
	if t.Shared && t.live == nil && apierrors.IsForbidden(err) {
		return t.resource.Create(ctx, body, metav1.CreateOptions{FieldManager: addons.FieldManager, DryRun: []string{metav1.DryRunAll}})
	}
	return result, err
}

// body returns the apply request for t, with preconditions on the UID and resourceVersion of t.live. Ignored
// fields are set to their live values. They cannot be omitted, because server-side apply would then remove
// those that the add-on set earlier, and they would revert to their defaults.
func (s *session) body(t *target) *unstructured.Unstructured {
	out := t.DeepCopy()
	t.dropFlawedFields(out)
	s.protect(t, out)
	for _, name := range []string{"managedFields", "resourceVersion", "uid", "generation", "selfLink", "creationTimestamp"} {
		unstructured.RemoveNestedField(out.Object, "metadata", name)
	}
	if t.live == nil {
		return out
	}
	out.SetUID(t.live.GetUID())
	out.SetResourceVersion(t.live.GetResourceVersion())
	live := t.live.DeepCopy()

	s.retainAKSTerms(t, out)

	for _, path := range t.fixed {
		setAt(out.Object, path, valueAt(live.Object, path))
	}

	for _, p := range s.ignored(t) {
		value, has := p.get(live.Object)
		_, wanted := p.get(out.Object)

		switch {
		case has && (wanted || ownedAt(live, p) || p.entersKeylessList(live.Object)):
			p.set(out.Object, value)
		case wanted && !has:
			p.remove(out.Object)
		}
	}
	return out
}
