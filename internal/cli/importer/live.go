package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/cluster"
)

// liveKinds are the kinds that an import reads from the cluster, each in the cluster's preferred API version.
var liveKinds = []schema.GroupKind{
	{Group: groupArgo, Kind: kindApplicationSet}, {Group: groupArgo, Kind: kindApplication},
	{Group: groupKustomize, Kind: kindKustomization}, {Group: groupHelm, Kind: kindHelmRelease},
	{Group: groupSource, Kind: kindGitRepository}, {Group: groupSource, Kind: kindOCIRepository},
	{Group: groupSource, Kind: "HelmRepository"}, {Group: groupSource, Kind: "HelmChart"},
	{Group: groupArtifacts, Kind: "ArtifactGenerator"},
}

// live is what an import reads from a cluster.
type live struct {
	*cluster.Cluster
	objects map[ref]object
	// repositories are Argo CD's repository Secrets.
	repositories []object
}

// discoverCluster finds the apps in the cluster, such as Argo CD Applications and Flux Kustomizations, and
// converts them to add-ons. An app that is deployed by another app becomes a child of that app. Only the apps
// without a parent are returned.
func (im *importer) discoverCluster(ctx context.Context) ([]*app, error) {
	apps, err := im.live.read(ctx)
	if err != nil {
		return nil, err
	}
	for _, a := range apps {
		a.selected, a.contents = true, inventory(a.object)
	}
	var roots []*app
	for _, a := range apps {
		i := slices.IndexFunc(apps, func(parent *app) bool { return deploys(parent, a) && !slices.Contains(a.tree(), parent) })
		if i < 0 {
			roots = append(roots, a)
			continue
		}
		a.parent, apps[i].children = apps[i], append(apps[i].children, a)
	}
	for _, a := range flatten(roots) {
		a.hideSecretVariables()
		im.convert(ctx, a)
		if len(a.addons) == 1 {
			a.addons[0].contents, a.addons[0].inspected = a.contents, len(a.contents) > 0
		}
		if a.object.GetDeletionTimestamp() != nil {
			a.refuse("it is being deleted")
		}
	}
	return roots, nil
}

func (l *live) read(ctx context.Context) (apps []*app, err error) {
	l.objects = map[ref]object{}
	for _, kind := range liveKinds {
		objects, err := l.list(ctx, kind)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			if l.objects[o.ref()] = o; o.isApp() {
				apps = append(apps, newApp(o, o, nil))
			}
		}
	}
	for _, a := range apps {
		if err := l.readVariables(ctx, a); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(apps, func(a *app) bool { return a.kind == kindApplication }) {
		l.repositories, err = l.list(ctx, schema.GroupKind{Kind: kindSecret}, client.HasLabels{argoSecretType})
	}
	return apps, err
}

// list returns the objects of a kind in all namespaces. A kind that is not installed in the cluster yields no
// objects and no error.
func (l *live) list(ctx context.Context, kind schema.GroupKind, options ...client.ListOption) (all []object, err error) {
	var list unstructured.UnstructuredList
	mapping, err := l.Mapper.RESTMapping(kind)
	if meta.IsNoMatchError(err) {
		return nil, nil
	}
	if err == nil {
		list.SetGroupVersionKind(mapping.GroupVersionKind.GroupVersion().WithKind(kind.Kind + "List"))
		err = l.Client.List(ctx, &list, options...)
	}
	if err != nil {
		return nil, fmt.Errorf("list %s objects: %w", kind, err)
	}
	for i := range list.Items {
		all = append(all, object{Unstructured: &list.Items[i]})
	}
	return all, nil
}

// readVariables adds to l.objects the ConfigMaps and Secrets that hold a Flux Kustomization's variables.
func (l *live) readVariables(ctx context.Context, a *app) error {
	var spec kustomizationSpec
	(&app{}).decode(a.object, &spec)
	for _, from := range spec.PostBuild.SubstituteFrom {
		source, o := from.resolve(a.namespace), &unstructured.Unstructured{}
		if _, known := l.objects[source]; known {
			continue
		}
		o.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: source.kind})
		err := l.Client.Get(ctx, client.ObjectKey{Namespace: source.namespace, Name: source.name}, o)
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("read %s: %w", source, err)
		}
		if err == nil {
			l.objects[source] = object{Unstructured: o}
		}
	}
	return nil
}

// inventory returns the identities of the objects that an app's status lists.
func inventory(o object) (contents []object) {
	add := func(namespace, name, group, kind string) {
		item := &unstructured.Unstructured{}
		item.SetGroupVersionKind(schema.GroupVersionKind{Group: group, Version: "v1", Kind: kind})
		item.SetNamespace(namespace)
		item.SetName(name)
		contents = append(contents, object{Unstructured: item})
	}
	var status struct {
		Resources []struct{ Namespace, Name, Group, Kind string }
		Inventory struct{ Entries []struct{ ID string } }
	}
	text, _ := json.Marshal(o.Object["status"]) // cannot fail: the status was decoded from JSON
	_ = json.Unmarshal(text, &status)
	for _, r := range status.Resources {
		add(r.Namespace, r.Name, r.Group, r.Kind)
	}
	for _, entry := range status.Inventory.Entries {
		if id := strings.Split(entry.ID, "_"); len(id) >= 4 { // namespace_name_group_kind; the name may contain "_"
			add(id[0], strings.Join(id[1:len(id)-2], "_"), id[len(id)-2], id[len(id)-1])
		}
	}
	return contents
}

// deploys reports whether parent deploys child, according to owner references, the tracking labels and
// annotations of Argo CD and Flux, or the parent's inventory.
func deploys(parent, child *app) bool {
	labels := child.object.GetLabels()
	switch parent.kind {
	case kindApplicationSet:
		return parent.namespace == child.namespace && slices.ContainsFunc(child.object.GetOwnerReferences(), func(r metav1.OwnerReference) bool {
			return r.Kind == parent.kind && r.Name == parent.name
		})
	case kindApplication:
		owner, _, _ := strings.Cut(child.object.GetAnnotations()["argocd.argoproj.io/tracking-id"], ":")
		if owner = cmp.Or(owner, labels["app.kubernetes.io/instance"]); owner == parent.name || owner == parent.namespace+"_"+parent.name {
			return true
		}
	default:
		if group := appGroups[parent.kind]; labels[group+"/name"] == parent.name && labels[group+"/namespace"] == parent.namespace {
			return true
		}
	}
	return slices.ContainsFunc(parent.contents, func(o object) bool { return o.ref() == child.ref })
}

// hideSecretVariables keeps secret values out of the add-on definitions that the import writes for an app.
//
// Flux may have substituted values from Secrets into the app's manifest. This function replaces each such value
// with the marker `unresolved`, and the import later refuses an app whose definition contains that marker.
// A HelmRelease is skipped, because its add-on can substitute the variables itself (see restoreVariables).
func (a *app) hideSecretVariables() {
	if a.parent == nil || a.kind == kindHelmRelease || !a.parent.variables.appliesTo(a.object) {
		return
	}
	r := newReversal(a.parent.variables.secrets(a), func(name string) string { return unresolved + name + "." })
	for _, path := range [][]string{{"postBuild", "substitute"}, {"patches"}, {"images"}, {"commonMetadata"}, {"source", "helm"}, {"sources"}} {
		r.rewriteField(a.object, append([]string{"spec"}, path...)...)
	}
}
