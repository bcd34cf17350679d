package plan

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/value"
)

// This file retains the terms that AKS adds to the namespaceSelector of each admission webhook. The selector is atomic,
// so an apply must repeat them.

const (
	aksManager = "admissionsenforcer"
	// aksOptOut is the label or annotation with which AKS adds no terms.
	aksOptOut = "admissions.enforcer/disabled"
)

var aksKeys = []string{"control-plane", "kubernetes.azure.com/managedby"}

// aksSelector holds the terms of a live namespaceSelector that have one of aksKeys and that the source lacks.
type aksSelector struct {
	path fieldpath.Path
	// retained are the terms of AKS. dropped are those that the applied render had, which are the source's own.
	retained []any
	dropped  *fieldpath.Set
}

func (s *session) aksSelectors(t *target) (selectors []aksSelector) {
	if t.live == nil || t.id.Group != "admissionregistration.k8s.io" {
		return nil
	}

	if optsOutOfAKS(t.Unstructured) || optsOutOfAKS(t.live) {
		return nil
	}

	hooks, _ := t.Object.Object["webhooks"].([]any)
	for _, hook := range hooks {
		path := fieldpath.MakePathOrDie("webhooks", fieldpath.KeyByFields("name", keyField(hook, "name")), "namespaceSelector")
		selector := aksSelector{path: path, dropped: fieldpath.NewSet()}

		for _, term := range listKeys(nil).without(termsAt(t.live.Object, path), termsAt(t.Object.Object, path)) {
			at := append(path.Copy(), fieldpath.FieldNameElement("matchExpressions"), fieldpath.ValueElement(value.NewValueInterface(term)))

			// A recheck has no applied render, so it relies on the plan's drops.
			wasRendered := slices.ContainsFunc(s.writtenManifests(t), func(m map[string]any) bool { return valueAt(m, at) != nil })
			isDropped := wasRendered || (t.drops != nil && t.drops.Has(at))

			switch {
			case !slices.Contains(aksKeys, keyField(term, "key")):
			case isDropped:
				selector.dropped.Insert(at)
			case t.mayHaveAKSTerms(path):
				selector.retained = append(selector.retained, term)
			}
		}

		selectors = append(selectors, selector)
	}

	return selectors
}

func optsOutOfAKS(o *unstructured.Unstructured) bool {
	return o.GetLabels()[aksOptOut] == "true" || o.GetAnnotations()[aksOptOut] == "true"
}

func termsAt(object map[string]any, selector fieldpath.Path) []any {
	fields, _ := valueAt(object, selector).(map[string]any)
	terms, _ := fields["matchExpressions"].([]any)

	return terms
}

// mayHaveAKSTerms reports whether AKS or the add-on wrote a selector last. An apply that changes the source's own terms
// takes the selector from AKS, which then has no reason to write it again.
func (t *target) mayHaveAKSTerms(selector fieldpath.Path) bool {
	return fieldsOf(t.live, func(e metav1.ManagedFieldsEntry) bool { return e.Manager == aksManager || isAddonApply(e) }).Has(selector)
}

// retainAKSTerms adds the terms of AKS to body.
func (s *session) retainAKSTerms(t *target, body *unstructured.Unstructured) {
	for _, selector := range s.aksSelectors(t) {
		if len(selector.retained) == 0 {
			continue
		}

		// The order of terms has no meaning, so the live order is retained.
		wanted := slices.Concat(termsAt(body.Object, selector.path), selector.retained)
		live := termsAt(t.live.Object, selector.path)

		if len(listKeys(nil).without(live, wanted))+len(listKeys(nil).without(wanted, live)) == 0 {
			wanted = live
		}

		setAt(body.Object, selector.path, overlay(valueAt(body.Object, selector.path), map[string]any{"matchExpressions": wanted}))
	}
}

// withAKSDrops adds to drops the source's former terms that look like those of AKS. A selector that the source has
// dropped remains if it has terms of AKS.
func (s *session) withAKSDrops(t *target, drops *fieldpath.Set) *fieldpath.Set {
	for _, selector := range s.aksSelectors(t) {
		drops = drops.Union(selector.dropped)

		if len(selector.retained) > 0 {
			drops = drops.Difference(fieldpath.NewSet(selector.path))
		}
	}

	return drops
}
