package promotion

import addons "example.com/fairlead/api/addons/v1alpha1"

// AnnotationVariablesOnly is set on an Addon that a person has rolled back, if its content was last changed by the
// clusters file alone. The author of that commit need not know of the rollback.
const AnnotationVariablesOnly = "fairlead.rendimiento.ai/variables-only"

// OnlyVariablesChanged reports whether a's spec differs from the one that a person's rollback holds only by a change to
// the clusters file. Once the status describes a render of that spec, it has the definition to hold, and this is false.
func OnlyVariablesChanged(a *addons.Addon) bool {
	s := &a.Status
	byPerson := s.Rollback != nil && !s.Rollback.Automatic
	rendered := s.Rendered != nil && s.Rendered.ObservedGeneration == a.Generation

	return byPerson && !rendered && a.Annotations[AnnotationVariablesOnly] == "true"
}
