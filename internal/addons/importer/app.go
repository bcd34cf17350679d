package importer

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

const (
	kindApplication    = "Application"
	kindApplicationSet = "ApplicationSet"
	kindKustomization  = "Kustomization"
	kindHelmRelease    = "HelmRelease"
	kindRelease        = "Helm release"
	kindSecret         = "Secret"
	kindConfigMap      = "ConfigMap"
	kindGitRepository  = "GitRepository"
	kindOCIRepository  = "OCIRepository"

	groupArgo      = "argoproj.io"
	groupKustomize = "kustomize.toolkit.fluxcd.io"
	groupHelm      = "helm.toolkit.fluxcd.io"
	groupSource    = "source.toolkit.fluxcd.io"
	groupArtifacts = "source.extensions.fluxcd.io"
)

// appGroups maps the kinds that define an app to their API groups.
var appGroups = map[string]string{
	kindApplication: groupArgo, kindApplicationSet: groupArgo, kindKustomization: groupKustomize, kindHelmRelease: groupHelm,
}

// ref identifies an object within a cluster.
type ref struct{ kind, namespace, name string }

func (r ref) String() string { return r.kind + " " + strings.TrimPrefix(r.namespace+"/"+r.name, "/") }

// placed identifies an app among those of several clusters.
type placed struct {
	ref
	cluster string
}

// object is a Kubernetes object from a file, a render or the cluster.
type object struct {
	*unstructured.Unstructured
	// file is the file that the object was read from. It is empty for a rendered object, with one exception: for a
	// rendered top-level app, it is the kustomization file or Chart.yaml that was rendered.
	file location
	// owner is the app that deploys the object, if that is known.
	owner *app
}

func (o object) ref() ref { return ref{o.GetKind(), o.GetNamespace(), o.GetName()} }

// appRef returns the ref of an app. If o has no namespace, it assumes the usual namespace for that kind of app.
func (o object) appRef() ref {
	r := o.ref()
	if r.namespace == "" {
		r.namespace = map[string]string{groupArgo: argoNamespace, groupKustomize: fluxSystem, groupHelm: "default"}[o.group()]
	}
	return r
}

func (o object) group() string { return o.GroupVersionKind().Group }

func (o object) isApp() bool { return o.group() != "" && appGroups[o.GetKind()] == o.group() }

func (o object) isProject() bool { return o.group() == groupArgo && o.GetKind() == kindAppProject }

// isGitOpsObject reports whether o is an Argo CD or Flux app, source or project. Add-on definitions replace these
// objects.
func (o object) isGitOpsObject() bool {
	return o.isApp() || o.isProject() || o.group() == groupSource || o.group() == groupArtifacts
}

func (o object) stringAt(fields ...string) string {
	s, _, _ := unstructured.NestedString(o.Object, fields...)
	return s
}

// app is a unit that Argo CD, Flux or Helm deploys.
type app struct {
	ref
	// object is the app's manifest with its parent's variables substituted. raw is the manifest before
	// substitution. For an app from the cluster, both are the substituted manifest.
	object, raw object
	parent      *app
	children    []*app
	// deploys lists the apps that this app deploys directly, and deployers lists the apps that deploy this app.
	// Unlike the tree of `parent` and `children`, these lists can show cycles and apps with several deployers.
	deploys, deployers []*app
	// cluster names the destination cluster. The name comes from an Application's remote destination or from a
	// folder, such as clusters/NAME. It is empty if neither gives one.
	cluster string
	// contents are the objects that the app is known to deploy, before substitution. For an app from the
	// cluster, they have only a kind, a namespace and a name.
	contents []object
	// rendered are the objects in the app's folders in the checkouts. unbuilt says why one did not build.
	rendered []object
	unbuilt  error
	// variables are those that a Kustomization substitutes; nil if it substitutes nothing.
	variables *variables
	// restored names the fields of a HelmRelease's spec whose variables the add-on retains.
	restored []string
	// secrets are the variables that a live HelmRelease gets from Secrets.
	secrets map[string]string
	// decrypted is what Flux may have decrypted in a live app.
	decrypted decrypted
	// sources are the other objects whose settings the add-ons have, such as an OCIRepository.
	sources []object
	// filesRead holds the files that were opened to render the app.
	filesRead map[location]bool

	addons []*addon
	// folderAddon is the add-on for a Kustomization's folder. The HelmReleases in that folder may need its source
	// and settings, so it is retained here even if it is removed from the `addons` field.
	folderAddon *addon
	// mergedInto is the HelmRelease whose add-on includes this Kustomization's folder.
	mergedInto *app
	dependsOn  []ref
	// release is the Helm release that the app manages. The hand-over script, which the import prints for the user
	// to run, deletes Helm's records of that release.
	release ref
	// credentials are the Secrets to copy into Fairlead's namespace.
	credentials []ref
	// identitySource is the Flux source whose provider the add-on's chart or artifact has.
	identitySource ref
	// unverified describes the signature checks that Fairlead lacks, and unconfined the limits that the add-ons lack.
	// unseen names what the input does not show of either.
	unverified, unconfined, unseen []string

	// selected is true if the app is listed in the report and should be imported if possible. undeployed is true
	// if the app is defined in the files but nothing deploys it. An undeployed app is never imported.
	selected, undeployed bool
	// skipped explains why the app needs no add-on. problems explain why it cannot be imported. notes are
	// warnings for the report. gaps are the facts that are missing to find the apps that it deploys.
	skipped               string
	problems, notes, gaps []string
}

// addon is a definition under construction.
type addon struct {
	definition.Definition
	values map[string]any
	// private holds the values that belong in a Secret instead of the definition.
	private map[string]any
	// checkout has the files of the git source. It is nil if they are not available.
	checkout *checkout
	// chart is set if the source includes a Helm chart. mayBeChart is set if the type of the source is unknown.
	chart, mayBeChart bool
	// contents are the add-on's objects. The inspected field is true if that list is known to be complete.
	contents  []object
	inspected bool
	// hasHooks is set if the render has hooks.
	hasHooks bool
	// keys are the kinds of key that the SOPS files among its contents need.
	keys keyKinds
	// suffix distinguishes the add-ons of one app.
	suffix string
	file   string
	text   []byte
	// existing is the current content of the output file, if an earlier import already wrote that file.
	existing []byte
}

func newAddon(spec addons.AddonSpec) *addon {
	spec.Adopt = true
	return &addon{Definition: definition.Definition{Spec: spec}}
}

// folder returns the location of the add-on's folder. No file exists there without a checkout.
func (d *addon) folder() location {
	dir, _ := d.Spec.Source.Folder()
	return location{d.checkout, dir}
}

func (a *app) refuse(format string, args ...any) {
	a.problems = appendNew(a.problems, fmt.Sprintf(format, args...))
}

func (a *app) note(format string, args ...any) {
	a.notes = appendNew(a.notes, fmt.Sprintf(format, args...))
}

func (a *app) root() *app {
	for a.parent != nil {
		a = a.parent
	}
	return a
}

// tree returns a and its descendants, parents first.
func (a *app) tree() []*app {
	all := []*app{a}
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].children...)
	}
	return all
}

// imported reports whether the app was selected and converted to add-ons without problems. A Kustomization that
// was merged into a HelmRelease's add-on counts as imported if that HelmRelease is.
func (a *app) imported() bool {
	if a.mergedInto != nil {
		return a.mergedInto.imported()
	}
	return a.selected && len(a.problems) == 0 && len(a.addons) > 0
}

// decode unmarshals the spec of o into `spec`. Every unknown field is recorded as a problem that prevents the
// import, so that no setting is dropped unnoticed. The fields listed in `dropped` are exempt.
func (a *app) decode(o object, spec any, dropped ...string) {
	prefix := ""
	if o.Unstructured != a.object.Unstructured {
		prefix = o.ref().String() + ": "
		a.sources = append(a.sources, o)
	}
	var unknown []error
	text, err := json.Marshal(o.Object["spec"])
	if err == nil {
		unknown, err = kjson.UnmarshalStrict(text, spec, kjson.DisallowUnknownFields)
	}
	if err != nil {
		a.refuse("%sinvalid spec: %v", prefix, err)
	}
	for _, err := range unknown {
		path := strings.Trim(strings.TrimPrefix(err.Error(), "unknown field "), `"`)
		if !isAmong(path, dropped) {
			a.refuse("%sspec.%s cannot be carried over", prefix, path)
		}
	}
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
