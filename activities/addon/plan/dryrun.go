package plan

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// attempts bounds how often an object is read anew because it changed between being
// read and its dry run.
const attempts = 5

var errBusy = errors.New("repeated dry-run conflicts; another controller keeps changing the object")

// forecast is what the cluster would have after the object was applied.
type forecast struct {
	planned    map[string]any
	unverified string
	immutable  []string
	// after lists the objects to delete first.
	after []manifest.ID
}

// foresee asks the API server what applying t would make of it. Where it cannot be
// asked, the forecast is made from what is rendered.
func (s *session) foresee(ctx context.Context, t *target, doubt string) (forecast, error) {
	desired := t.Object.Object
	if t.unserved != "" {
		return forecast{planned: desired, unverified: t.unserved}, nil
	}
	namespace := manifest.ID{GroupKind: namespaceKind, Name: t.id.Namespace}
	if t.live == nil && s.crowd.absent[namespace] {
		return forecast{planned: desired, unverified: namespace.String() + " is created by the same plan"}, nil
	}
	t.strict = doubt != "" // the CRD in this plan may declare what is unknown now
	result, err := s.dryRun(ctx, t)
	if ctx.Err() != nil {
		return forecast{}, ctx.Err()
	}
	if blockers := s.blockers(t, err); len(blockers) > 0 {
		return s.succession(ctx, t, blockers, err)
	}
	return s.interpret(ctx, t, result, err, doubt)
}

// interpret turns the outcome of a dry run into a forecast.
func (s *session) interpret(ctx context.Context, t *target, result *unstructured.Unstructured, err error, doubt string) (forecast, error) {
	switch fields, reason := immutableFields(err), s.excuse(err, t.id, doubt); {
	case err == nil && t.live == nil:
		// What the server would add may differ each time, as addresses do.
		return forecast{planned: t.Object.Object, unverified: doubt}, nil
	case err == nil:
		return forecast{planned: result.Object, unverified: doubt}, nil
	case t.live != nil && len(fields) > 0:
		return s.replacement(ctx, t, fields, doubt)
	case reason != "":
		return forecast{planned: s.predict(t), unverified: reason}, nil
	}
	return forecast{}, refused(err)
}

// refused is the error of a dry run that has no excuse. Where a kind was, the API server
// answers with a page that is not of Kubernetes.
func refused(err error) error {
	if apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse) {
		return fmt.Errorf("the cluster does not serve its kind any more: %w", err)
	}
	if apierrors.IsNotFound(err) && isOf(err, "namespaces") {
		return fmt.Errorf("%w: set createNamespace, or create the namespace", err)
	}
	return fmt.Errorf("dry run: %w", err)
}

// isOf says whether err is about an object of a resource.
func isOf(err error, resource string) bool {
	status := apierrors.APIStatus(nil)
	return errors.As(err, &status) && status.Status().Details != nil && status.Status().Details.Kind == resource
}

// dryRun has the API server apply t without keeping it, on top of the very object
// that t.live is: it reads it anew if it became another.
func (s *session) dryRun(ctx context.Context, t *target) (*unstructured.Unstructured, error) {
	for range attempts {
		if t.Shared && t.live != nil { // to apply it would take off what another add-on has put there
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

// outdated reports whether the outcome of a dry run shows that t.live must be read.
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
	// Dropping a duplicate is itself an invalid change to an immutable list.
	if t.live != nil && apierrors.IsInvalid(err) && (len(immutableFields(err)) == 0 || len(t.duplicates()) > 0) {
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
	return t.resource.Apply(ctx, t.id.Name, body, metav1.ApplyOptions{FieldManager: addons.FieldManager, Force: true, DryRun: []string{metav1.DryRunAll}})
}

// body is what is sent to apply t on top of t.live, and on no other object. Ignored
// fields have the live value: to leave them out would remove those that the add-on
// once set, and let the API server put its default.
func (s *session) body(t *target) *unstructured.Unstructured {
	out := t.DeepCopy()
	t.dropIgnored(out)
	for _, name := range []string{"managedFields", "resourceVersion", "uid", "generation", "selfLink", "creationTimestamp"} {
		unstructured.RemoveNestedField(out.Object, "metadata", name)
	}
	if t.live == nil {
		return out
	}
	out.SetUID(t.live.GetUID())
	out.SetResourceVersion(t.live.GetResourceVersion())
	live := t.live.DeepCopy()
	for _, p := range s.ignored(t) {
		value, has := p.get(live.Object)
		_, wanted := p.get(out.Object)
		switch {
		case has && (wanted || ownedAt(live, p)):
			p.set(out.Object, value)
		case wanted && !has:
			p.remove(out.Object)
		}
	}
	return out
}
