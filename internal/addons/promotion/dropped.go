package promotion

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// AnnotationDroppedDependencies on an Addon has the dependencies that its definition no longer lists, while the release
// that had them is running. The format is name,name@hash, with the status.appliedHash of that release.
const AnnotationDroppedDependencies = "rendimiento.ai/dropped-dependencies"

// RecordDroppedDependencies sets or removes the annotation on next, which is about to replace current.
func RecordDroppedDependencies(next, current *addons.Addon) {
	names := DroppedDependencies(current)
	for _, d := range current.Spec.DependsOn {
		names = append(names, d.Name)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(next.Spec.DependsOn, addons.Dependency{Name: name}) })
	delete(next.Annotations, AnnotationDroppedDependencies)

	if len(names) > 0 && current.Status.Adopted {
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, AnnotationDroppedDependencies, strings.Join(names, ",")+"@"+current.Status.AppliedHash)
	}
}

// DroppedDependencies returns the add-ons that the running release of a depends on, although its spec does not.
func DroppedDependencies(a *addons.Addon) []string {
	names, hash, found := strings.Cut(a.Annotations[AnnotationDroppedDependencies], "@")
	s := &a.Status
	replaced := hash != s.AppliedHash || s.Phase == addons.PhaseSynced && s.ObservedGeneration == a.Generation
	// The content of an earlier commit runs with the dependsOn of the newest.
	if !found || replaced && a.Annotations[addons.AnnotationNewerWaits] == "" {
		return nil
	}

	return strings.Split(names, ",")
}
