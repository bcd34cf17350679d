package checker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/kustomize/kyaml/openapi"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// uninstall lists what the uninstall of an add-on does with its objects. `parents` holds the add-ons that contain it.
func (t *tree) uninstall(ctx context.Context, old *addon, parents ...string) string {
	if old.Err != nil {
		return "the objects of add-on " + old.Name + " cannot be listed, because it fails to render\n"
	}
	list, _ := t.deletions(ctx, old, nil, parents...)
	return list
}

// deletions lists each object of `old` that the tree's version of the add-on drops, as deleted or as retained. If
// a is nil, the add-on is uninstalled. retained holds the IDs of the retained objects.
func (t *tree) deletions(ctx context.Context, old, a *addon, parents ...string) (list string, retained []string) {
	spec, remaining := &old.Definition.Spec, objects{}
	if a != nil {
		spec, remaining = &a.Definition.Spec, objectsOf(a, a.output)
	}
	dropped := old.objectsExcept(remaining)
	if len(dropped) == 0 {
		return "", nil
	}
	reasons, owners := plan.Retained(dropped, spec.Prune, a == nil, spec.ServiceAccountRef), t.owners()
	needed := a.needed()
	lines := map[string]bool{}

	for _, o := range dropped {
		id := manifest.IDOf(o)
		reason := cmp.Or(reasons[id], needed[id], owners[id])

		switch {
		case a == nil:
		case len(a.output.Set.Objects) == 0:
			reason = "an empty render deletes nothing"
		case slices.Contains(a.output.Set.Skipped, id):
			reason = "the source marks it as skipped"
		}

		if reason == "" {
			lines["delete  "+id.String()+t.cascade(ctx, o, append(parents, old.Name))+"\n"] = true
			continue
		}
		lines["retain  "+id.String()+": "+reason+"\n"] = true
		retained = append(retained, id.String())
	}
	return strings.Join(slices.Sorted(maps.Keys(lines)), ""), retained
}

// needed returns plan.Request.Needed for the add-on's render. a is nil for an uninstall, which needs nothing.
func (a *addon) needed() map[manifest.ID]string {
	if a == nil {
		return nil
	}

	render := storage.Render{InstallOnly: a.installOnly}

	for _, o := range a.output.Set.Objects {
		render.Set.Objects = append(render.Set.Objects, manifest.Object{Unstructured: a.withNamespace(o)})
	}

	for _, h := range a.output.Set.Hooks {
		render.Set.Objects = append(render.Set.Objects, manifest.Object{Unstructured: a.withNamespace(h.Object)})
	}

	return render.Needed()
}

// withNamespace returns a copy of o in the namespace that it gets.
func (a *addon) withNamespace(o manifest.Object) *unstructured.Unstructured {
	placed := o.DeepCopy()
	placed.SetNamespace(a.idOf(o).Namespace)

	return placed
}

// objectsExcept returns the add-on's objects that are not in `remaining`, each with its namespace.
func (a *addon) objectsExcept(remaining objects) (dropped []*unstructured.Unstructured) {
	for _, o := range a.output.Set.Objects {
		if id := a.idOf(o); remaining[id.String()] == nil && !isHook(o) {
			dropped = append(dropped, a.withNamespace(o))
		}
	}
	return dropped
}

// cascade returns what follows from the deletion of o, if it is an Addon, as a suffix for its line.
func (t *tree) cascade(ctx context.Context, o *unstructured.Unstructured, parents []string) string {
	if !manifest.IsAddon(o.GroupVersionKind().GroupKind()) || slices.Contains(parents, o.GetName()) {
		return ""
	}
	var object addons.Addon
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &object)
	if err == nil && !object.Uninstalls() {
		return ": its objects keep running"
	}
	child := &addon{File: checkout.File{Name: o.GetName(), Definition: &definition.Definition{Name: o.GetName(), Spec: object.Spec}, Err: err}}
	if err == nil {
		child.output, child.Err = t.renderOne(ctx, child)
	}
	return strings.ReplaceAll(strings.TrimSuffix(": it is uninstalled too\n"+t.uninstall(ctx, child, parents...), "\n"), "\n", "\n  ")
}

// owners says which add-on would take over each object of the tree.
func (t *tree) owners() map[manifest.ID]string {
	owners := map[manifest.ID]string{}
	for _, a := range t.addons {
		// Its objects are another cluster's, and an unchanged add-on takes nothing over.
		if a.skipped {
			continue
		}

		for _, o := range a.output.Set.Objects {
			owners[a.idOf(o)] = "the add-on " + a.Name + " takes it over"
		}
	}
	return owners
}

// idOf returns the ID that a rendered object gets. Without a cluster, another project's custom resource is assumed to be namespaced.
func (a *addon) idOf(o manifest.Object) manifest.ID {
	id := o.ID()
	id.Name = cmp.Or(id.Name, o.GetGenerateName())

	if a.placed {
		return id
	}

	id.Namespace = cmp.Or(id.Namespace, a.Definition.Spec.Namespace)
	if id.Group == addons.GroupVersion.Group || openapi.IsCertainlyClusterScoped(kyaml.TypeMeta{APIVersion: o.GetAPIVersion(), Kind: o.GetKind()}) {
		id.Namespace = ""
	}
	return id
}

// isHook recognizes the hooks of a manifest folder, which the offline renderer leaves in Set.Objects.
func isHook(o manifest.Object) bool {
	return o.GetAnnotations()["argocd.argoproj.io/hook"]+o.GetAnnotations()["helm.sh/hook"] != ""
}
