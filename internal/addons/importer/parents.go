package importer

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

const (
	argoTracking  = "argocd.argoproj.io/tracking-id"
	argoInstance  = "argocd.argoproj.io/instance" // the tracking label that Argo CD's chart configures
	labelInstance = "app.kubernetes.io/instance"

	labels      = "labels"
	annotations = "annotations"
)

// ownerLabels lists the kinds that label their objects with PREFIX/name and PREFIX/namespace.
var ownerLabels = []struct{ kind, prefix string }{
	{kindKustomization, groupKustomize}, {kindHelmRelease, groupHelm},
	{kindResourceSet, "resourceset." + groupFluxOperator}, {kindFluxInstance, groupFluxOperator},
}

// foreignKeys maps labels and annotations to the tools that mark their objects with them.
var foreignKeys = map[string]string{
	"objectset.rio.cattle.io/id": "Rancher Fleet", "objectset.rio.cattle.io/hash": "Rancher Fleet", "crossplane.io/composite": "Crossplane",
	"kapp.k14s.io/app": "kapp", "configmanagement.gke.io/managed": "Config Sync", "config.k8s.io/owning-inventory": "kpt or Config Sync",
	"applyset.kubernetes.io/part-of": "an ApplySet", addons.LabelAddon: "a Fairlead add-on",
}

var (
	// knownTool matches the field managers and managed-by labels of tools whose other marks the import follows, or
	// that a person runs.
	knownTool = regexp.MustCompile(`(?i)^(kubectl|kustomize|argo|flux|helm|hand-over$)`)
	// foreignTool matches field managers that restore what they created.
	foreignTool = regexp.MustCompile(`(?i)terraform|hashicorp|tofu|pulumi|crossplane|provider-(kubernetes|helm)|fleet`)
)

// mark is a sign, on a live object, of the parent that manages it.
type mark struct {
	// parent has only a name if the parent is not an app.
	parent ref
	// field is the metadata field that holds the mark. For labels and annotations, keys are its entries.
	field string
	keys  []string
}

// link records which apps deploy which, in app.deploys and app.deployers, and the marks of all other parents in
// l.strangers. It then drops the Flux Operator objects that deploy no app.
func (l *live) link() {
	l.listedBy, l.strangers = map[ref][]*app{}, map[*app][]mark{}
	for _, a := range appsWhere(l.apps, (*app).deploysHere) {
		for _, o := range a.contents {
			if o.isApp() || o.group() == groupFluxOperator || o.GetKind() == kindNamespace {
				l.listedBy[o.ref()] = append(l.listedBy[o.ref()], a)
			}
		}
	}
	for _, a := range l.apps {
		l.findParents(a)
	}
	needed := setOf(withAncestors(appsWhere(l.apps, func(a *app) bool { return !a.isOperator() })...))
	l.apps = appsWhere(l.apps, func(a *app) bool { return needed[a] })
	maps.DeleteFunc(l.byRef, func(_ ref, a *app) bool { return !needed[a] })
	for _, a := range l.apps {
		for _, deployer := range a.deployers {
			deployer.deploys = append(deployer.deploys, a)
		}
	}
}

// deploysHere reports whether the objects in the app's status are in the cluster that the app itself is in.
func (a *app) deploysHere() bool {
	var spec argoSpec
	spec.Destination.Name, spec.Destination.Server = a.object.stringAt("spec", "destination", "name"), a.object.stringAt("spec", "destination", "server")
	return spec.remoteCluster() == "" && a.object.valueAt("spec", "kubeConfig") == nil
}

func (l *live) findParents(a *app) {
	follow := func(marks []mark) {
		for _, m := range marks {
			if parent := l.byRef[m.parent]; parent != nil {
				a.deployers = appendNew(a.deployers, parent)
			} else {
				l.strangers[a] = append(l.strangers[a], m)
			}
		}
	}
	follow(appMarks(a.object))
	follow(foreignMarks(a.object))
	for _, parent := range l.listedBy[a.ref] {
		a.deployers = appendNew(a.deployers, parent)
	}
	if len(a.deployers)+len(l.strangers[a]) == 0 {
		follow(l.weakMarks(a.object))
	}
	a.deployers = appsWhere(a.deployers, func(d *app) bool { return d != a }) // a bootstrap app deploys itself
}

// appMarks returns the owner references of o, and the marks of Argo CD, Flux and Helm.
func appMarks(o object) (marks []mark) {
	for _, owner := range o.GetOwnerReferences() {
		parent := ref{name: owner.Kind + " " + owner.Name}
		if owner.Kind == kindApplicationSet {
			parent = ref{owner.Kind, o.GetNamespace(), owner.Name}
		}
		marks = append(marks, mark{parent, "ownerReferences", nil})
	}
	label, annotation := o.GetLabels(), o.GetAnnotations()
	for _, by := range ownerLabels {
		if name, namespace := by.prefix+"/name", by.prefix+"/namespace"; label[name] != "" {
			marks = append(marks, mark{ref{by.kind, label[namespace], label[name]}, labels, []string{name, namespace}})
		}
	}
	if instance, _, _ := strings.Cut(annotation[argoTracking], ":"); instance != "" {
		marks = append(marks, mark{argoRef(instance), annotations, []string{argoTracking}})
	} else if label[argoInstance] != "" {
		marks = append(marks, mark{argoRef(label[argoInstance]), labels, []string{argoInstance}})
	}
	if name, namespace := manifest.HelmReleaseName, manifest.HelmReleaseNamespace; annotation[name] != "" {
		marks = append(marks, mark{ref{kindRelease, annotation[namespace], annotation[name]}, annotations, []string{name, namespace}})
	}
	return marks
}

// argoRef parses Argo CD's name for an Application: NAMESPACE_NAME, or NAME in Argo CD's own namespace.
func argoRef(instance string) ref {
	if namespace, name, qualified := strings.Cut(instance, "_"); qualified {
		return ref{kindApplication, namespace, name}
	}
	return ref{kindApplication, "", instance}
}

// foreignMarks returns the marks of other tools. Some, such as Terraform, leave only a field manager. Any unknown
// manager that applies the spec on the server side counts too, because controllers do that and editors do not.
func foreignMarks(o object) (marks []mark) {
	for _, key := range slices.Sorted(maps.Keys(foreignKeys)) {
		if _, found := o.GetLabels()[key]; found {
			marks = append(marks, mark{ref{name: foreignKeys[key]}, labels, []string{key}})
		}
		if _, found := o.GetAnnotations()[key]; found {
			marks = append(marks, mark{ref{name: foreignKeys[key]}, annotations, []string{key}})
		}
	}
	for _, e := range o.GetManagedFields() {
		applies := e.Operation == metav1.ManagedFieldsOperationApply && e.FieldsV1 != nil && strings.Contains(e.FieldsV1.String(), `"f:spec"`)
		if foreignTool.MatchString(e.Manager) || applies && !knownTool.MatchString(e.Manager) {
			marks = append(marks, mark{ref{name: "the field manager " + e.Manager}, "managedFields", nil})
		}
	}
	return marks
}

// weakMarks returns the labels that people also write into manifests. They count only if there is no other sign
// of a parent. The instance label is Argo CD's default mark before version 3.
func (l *live) weakMarks(o object) (marks []mark) {
	instance := o.GetLabels()[labelInstance]
	synced := slices.ContainsFunc(o.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == "argocd-controller" })
	if instance != "" && (synced || l.byRef[argoRef(instance)] != nil || o.group() == groupArgo && instance != o.GetName()) {
		marks = append(marks, mark{argoRef(instance), labels, []string{labelInstance}})
	}
	if tool := o.GetLabels()[manifest.ManagedBy]; tool != "" && !knownTool.MatchString(tool) {
		marks = append(marks, mark{ref{name: tool}, labels, []string{manifest.ManagedBy}})
	}
	return marks
}

// strangerOf names the unknown parents of an app, or returns "".
func (l *live) strangerOf(a *app) string {
	var names []string
	for _, m := range l.strangers[a] {
		names = appendNew(names, strings.TrimSpace(m.parent.String()))
	}
	return strings.Join(names, " and ")
}

// blockStrangers refuses each app that has an unknown parent, and every app below it. That parent could undo the
// pause, or create the apps again after the hand-over.
func (im *importer) blockStrangers() {
	for _, a := range appsWhere(im.live.apps, func(a *app) bool { return len(im.live.strangers[a]) > 0 }) {
		var unmark []setting
		for _, m := range im.live.strangers[a] {
			for _, key := range m.keys {
				unmark = append(unmark, set(nil, "metadata", m.field, key))
			}
			switch m.field {
			case "ownerReferences":
				unmark = append(unmark, set(nil, "metadata", m.field))
			case "managedFields": // the API server ignores an empty list, and resets the field for one empty entry
				unmark = append(unmark, set([]struct{}{{}}, "metadata", m.field))
			}
		}
		command := im.patch(a, unmark)
		for _, below := range withDescendants(a) {
			below.refuse("%s is managed by %s, which the import cannot find or pause; make that release it without deleting it, then run: %s",
				a, im.live.strangerOf(a), command)
		}
	}
}
