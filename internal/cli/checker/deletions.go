package checker

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/kyaml/openapi"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
)

// uninstall describes the uninstall of an add-on that the tree no longer has.
func (t *tree) uninstall(old *addon) string {
	if old.Err != nil {
		return "its objects cannot be listed, because it fails at " + t.Against + "\n"
	}
	text, _ := t.deletions(old, nil)
	return "with the trailer:\n" + text
}

// deletions lists each object of `old` that the tree's version of the add-on drops, as deleted or as retained. If
// a is nil, the add-on is uninstalled. retained holds the IDs of the retained objects.
func (t *tree) deletions(old, a *addon) (text string, retained []string) {
	spec, remaining := &old.Definition.Spec, objects{}
	if a != nil {
		spec, remaining = &a.Definition.Spec, objectsOf(a, a.output)
	}
	var dropped []*unstructured.Unstructured
	for _, o := range old.output.Set.Objects {
		if id := old.idOf(o); remaining[id.String()] == nil && !isHook(o) {
			placed := o.DeepCopy()
			placed.SetNamespace(id.Namespace)
			dropped = append(dropped, placed)
		}
	}
	reasons, owners := plan.Retained(dropped, spec.Prune, a == nil, spec.ServiceAccountRef), t.owners()
	lines := map[string]bool{}
	for _, o := range dropped {
		id := manifest.IDOf(o)
		reason := cmp.Or(reasons[id], owners[id])
		if a != nil && len(a.output.Set.Objects) == 0 {
			reason = "an empty render deletes nothing"
		}
		if reason == "" {
			lines["delete  "+id.String()+"\n"] = true
			continue
		}
		lines["retain  "+id.String()+": "+reason+"\n"] = true
		retained = append(retained, id.String())
	}
	return strings.Join(slices.Sorted(maps.Keys(lines)), ""), retained
}

// owners says which add-on would take over each object of the tree.
func (t *tree) owners() map[manifest.ID]string {
	owners := map[manifest.ID]string{}
	for _, a := range t.addons {
		for _, o := range a.output.Set.Objects {
			owners[a.idOf(o)] = "the add-on " + a.Name + " takes it over"
		}
	}
	return owners
}

// idOf returns the ID that a rendered object gets. Without a cluster, a custom resource is assumed to be namespaced.
func (a *addon) idOf(o manifest.Object) manifest.ID {
	id := o.ID()
	id.Namespace, id.Name = cmp.Or(id.Namespace, a.Definition.Spec.Namespace), cmp.Or(id.Name, o.GetGenerateName())
	if openapi.IsCertainlyClusterScoped(kyaml.TypeMeta{APIVersion: o.GetAPIVersion(), Kind: o.GetKind()}) {
		id.Namespace = ""
	}
	return id
}

// isHook recognizes the hooks of a manifest folder, which the offline renderer leaves in Set.Objects.
func isHook(o manifest.Object) bool {
	return o.GetAnnotations()["argocd.argoproj.io/hook"]+o.GetAnnotations()["helm.sh/hook"] != ""
}
