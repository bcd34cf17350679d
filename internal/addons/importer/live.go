package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/release"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/cluster"
)

const (
	kindResourceSet  = "ResourceSet"
	kindFluxInstance = "FluxInstance"
	kindNamespace    = "Namespace"
)

// liveKinds are the kinds that an import reads from the cluster, each in the cluster's preferred API version.
var liveKinds = []schema.GroupKind{
	{Group: groupArgo, Kind: kindApplicationSet}, {Group: groupArgo, Kind: kindApplication}, {Group: groupArgo, Kind: kindAppProject},
	{Group: groupKustomize, Kind: kindKustomization}, {Group: groupHelm, Kind: kindHelmRelease},
	{Group: groupSource, Kind: kindGitRepository}, {Group: groupSource, Kind: kindOCIRepository},
	{Group: groupSource, Kind: "HelmRepository"}, {Group: groupSource, Kind: kindHelmChart},
	{Group: groupArtifacts, Kind: "ArtifactGenerator"},
	{Group: groupFluxOperator, Kind: kindResourceSet}, {Group: groupFluxOperator, Kind: kindFluxInstance},
}

// live is what an import reads from a cluster.
type live struct {
	// Cluster is nil if the objects are `saved`, as by kubectl get -o yaml.
	*cluster.Cluster
	saved   []object
	objects map[ref]object
	// repositories are Argo CD's repository Secrets.
	repositories []object
	// unserved holds the kinds that the cluster lacks.
	unserved map[string]bool

	// apps includes the Helm releases that no HelmRelease manages, and the Flux Operator objects that deploy apps.
	apps []*app
	// byRef finds an app by any name that a mark may use for it.
	byRef map[ref]*app
	// listedBy maps apps and Namespaces to the apps whose inventories have them, even if they no longer exist.
	listedBy map[ref][]*app
	// strangers holds the marks that name none of the apps.
	strangers map[*app][]mark
	// records holds the newest record of each Helm release among the apps.
	records map[*app]*release.Release
	// tokens holds the credentials that expire.
	tokens map[ref]bool
}

// discoverCluster finds the apps in the cluster, such as Argo CD Applications and Flux Kustomizations, and
// converts them to add-ons. An app that is deployed by another app becomes a child of that app. Only the apps
// without a parent are returned.
func (im *importer) discoverCluster(ctx context.Context) ([]*app, error) {
	if err := im.live.read(ctx); err != nil {
		return nil, err
	}
	if im.live.Cluster == nil && !slices.ContainsFunc(im.live.saved, func(o object) bool { return len(o.GetManagedFields()) > 0 }) {
		im.remarks = append(im.remarks, "the objects were saved without --show-managed-fields, so parents such as Terraform cannot be recognized")
	}
	roots := slices.DeleteFunc(slices.Clone(im.live.apps), (*app).attach)
	for _, a := range flatten(roots) {
		a.selected = true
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

// finishCluster runs once the apps are selected and converted. It converts the Helm releases, and applies the rules
// that depend on an app's parents and children.
func (im *importer) finishCluster(ctx context.Context) error {
	for _, a := range im.live.apps {
		switch {
		case a.kind == kindFluxInstance:
			a.skipped = "it only runs Flux"
		case a.kind == kindResourceSet && !im.live.onlyDeploysApps(a):
			a.skipped = "its objects other than apps stay with the Flux Operator"
		case im.live.onlyDeploysApps(a) && !a.isMerged():
			a.addons, a.skipped = nil, cmp.Or(a.skipped, "it only deploys other apps and their sources")
		case a.selected && im.live.records[a] != nil:
			im.convertRelease(a, im.live.records[a])
		}
		a.omitReplaced()
		a.protectObjects()
	}
	im.blockStrangers()
	for _, a := range appsWhere(im.live.apps, (*app).imported) {
		if err := im.live.findTokens(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

// newLive returns a live that can list objects before its first read.
func newLive() *live { return &live{unserved: map[string]bool{}} }

func (l *live) read(ctx context.Context) (err error) {
	l.objects, l.unserved, l.byRef = map[ref]object{}, map[string]bool{}, map[ref]*app{}
	l.records, l.tokens = map[*app]*release.Release{}, map[ref]bool{}
	for _, o := range l.saved {
		l.objects[o.ref()] = o
	}
	for _, kind := range liveKinds {
		objects, err := l.list(ctx, kind)

		// A team may be allowed to read its Applications but not their projects. The report then names those.
		if kind.Kind == kindAppProject && apierrors.IsForbidden(err) {
			continue
		}

		if err != nil {
			return err
		}
		for _, o := range objects {
			l.add(o)
		}
	}
	for _, a := range l.apps {
		if err := l.readVariables(ctx, a); err != nil {
			return err
		}
	}
	if err := l.readReleases(ctx); err != nil {
		return err
	}
	l.link()
	if slices.ContainsFunc(l.apps, func(a *app) bool { return a.kind == kindApplication }) {
		l.repositories, err = l.list(ctx, schema.GroupKind{Kind: kindSecret}, client.HasLabels{argoSecretType})
	}
	return err
}

func (l *live) add(o object) {
	l.objects[o.ref()] = o
	if !o.isApp() && o.group() != groupFluxOperator {
		return
	}
	a := newApp(o, o, nil)
	a.contents = inventory(o)
	l.apps, l.byRef[a.ref] = append(l.apps, a), a
	switch a.kind {
	case kindApplication: // marks omit the namespace of Argo CD itself
		if cmp.Or(o.stringAt("status", "controllerNamespace"), a.namespace) == a.namespace {
			l.byRef[ref{kindApplication, "", a.name}] = a
		}
	case kindHelmRelease: // marks name the release's target namespace, and its records may be in another
		var spec helmReleaseSpec
		(&app{}).decode(o, &spec)
		a.release = ref{kindRelease, cmp.Or(spec.StorageNamespace, a.namespace), spec.release(a.name)}
		l.byRef[a.release], l.byRef[ref{kindRelease, cmp.Or(spec.TargetNamespace, a.namespace), a.release.name}] = a, a
	}
}

// list returns the objects of a kind in all namespaces. A kind that is not installed in the cluster yields no
// objects and no error. The options do not apply to saved objects.
func (l *live) list(ctx context.Context, kind schema.GroupKind, options ...client.ListOption) (all []object, err error) {
	if l.Cluster == nil {
		return slices.DeleteFunc(slices.Clone(l.saved), func(o object) bool { return o.GroupVersionKind().GroupKind() != kind }), nil
	}
	var list unstructured.UnstructuredList
	mapping, err := l.Mapper.RESTMapping(kind)
	if meta.IsNoMatchError(err) {
		l.unserved[kind.Kind] = true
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
		if err := l.readObject(ctx, from.resolve(a.namespace)); err != nil {
			return err
		}
	}
	return nil
}

// readObject adds an object of the core group to l.objects, if it exists.
func (l *live) readObject(ctx context.Context, r ref) error {
	if _, known := l.objects[r]; known || l.Cluster == nil || r.name == "" {
		return nil
	}
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: r.kind})
	err := l.Client.Get(ctx, client.ObjectKey{Namespace: r.namespace, Name: r.name}, o)
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read %s: %w", r, err)
	}
	if err == nil {
		l.objects[r] = object{Unstructured: o}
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
			name := strings.Join(id[1:len(id)-2], "_")
			add(id[0], strings.ReplaceAll(name, "__", ":"), id[len(id)-2], id[len(id)-1]) // as in RBAC names, such as system:web
		}
	}
	return contents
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
