package importer

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/cli/importer/appset"
)

// maxDepth bounds the nesting of apps that deploy other apps. An app is a unit that Argo CD, Flux or Helm deploys.
// Without a bound, a chart that renders a new app at every level would never finish expanding.
const maxDepth = 16

// importer holds the state of one import.
type importer struct {
	*options
	// outputCopy is the root of the git working copy that contains the output directory (--out), or "".
	outputCopy string
	roots      []*app
	// remarks are printed before the report.
	remarks []string

	// These fields are set only with the -f flag, which imports from files instead of the cluster. They hold the
	// checkouts, their scanned files, and the paths that the -f arguments name.
	checkouts []*checkout
	scan      scan
	wanted    []location

	// live holds the objects read from the cluster. It is nil with -f.
	live *live
	// indexes caches the index of each of the user's Helm repositories, by URL.
	indexes map[string]index
}

func newApp(o, raw object, parent *app) *app {
	a := &app{ref: o.appRef(), object: o, raw: raw, parent: parent, filesRead: map[location]bool{}}
	if o.GetNamespace() == "" && parent == nil && o.group() != groupArgo {
		a.note("it has no namespace; %s is assumed", a.namespace)
	}
	if parent != nil {
		a.cluster = parent.cluster
		parent.children = append(parent.children, a)
	}
	return a
}

// flatten returns the apps of the trees, parents first.
func flatten(roots []*app) (all []*app) {
	for _, root := range roots {
		all = append(all, root.tree()...)
	}
	return all
}

// expand converts root apps that were read from files, then the apps that they deploy, and so on. It works one
// level at a time, so that an app can use the variables and sources that its siblings deploy.
func (im *importer) expand(ctx context.Context, roots []*app) {
	seen := map[string]bool{}
	for _, a := range roots {
		seen[a.String()] = true
	}
	level := roots
	for depth := 0; len(level) > 0; depth++ {
		for _, a := range level {
			if depth == maxDepth {
				a.refuse("apps are nested more than %d deep", maxDepth)
				continue
			}
			im.convert(ctx, a)
		}
		var next []*app
		for _, a := range level {
			for _, raw := range a.contents {
				if !raw.isApp() {
					continue
				}
				// Skip apps that were already seen, because a bootstrap app deploys itself.
				if o := im.substituted(raw); !seen[o.appRef().String()] {
					seen[o.appRef().String()] = true
					next = append(next, newApp(o, raw, a))
				}
			}
		}
		level = next
	}
}

// convert creates the add-ons of an Application or Kustomization. With -f, it also renders them to find their
// objects, which may be further apps, and generates the apps of an ApplicationSet. HelmReleases are converted
// later, when all sources are known.
func (im *importer) convert(ctx context.Context, a *app) {
	switch a.kind {
	case kindApplication:
		im.convertApplication(a)
	case kindKustomization:
		im.convertKustomization(a)
	case kindApplicationSet:
		a.skipped = "it only generates other apps"
		if im.live == nil {
			im.generate(a)
		}
	}
	for _, d := range a.addons {
		if im.live == nil {
			a.noteUnread(d)
			im.inspect(ctx, a, d)
		}
	}
}

func (im *importer) generate(set *app) {
	generated, err := appset.Expand(set.object.Unstructured, appset.Inputs{
		Clusters: im.argoClusters(),
		Repository: func(url string) (fs.FS, error) {
			if c := im.repository(url, "").top.in; c != nil {
				return c.files, nil
			}
			return nil, errors.New("its repository is not among the -f arguments")
		},
	})
	if err != nil {
		set.refuse("%v; import from the cluster instead", err)
	}
	for _, o := range generated {
		set.contents = append(set.contents, object{Unstructured: o, owner: set})
	}
}

func (im *importer) argoClusters() (all []appset.Cluster) {
	for _, o := range im.scan.objects {
		if o.GetKind() == kindSecret && o.GetLabels()[argoSecretType] == "cluster" {
			data := dataOf(o)
			all = append(all, appset.Cluster{Name: data["name"], Server: data["server"], Labels: o.GetLabels(), Annotations: o.GetAnnotations()})
		}
	}
	return all
}

// find looks up an object that the given app refers to. With -f, it returns the object before variable
// substitution, and searches in this order:
//  1. The objects deployed by the app's root app and all of its descendants.
//  2. The objects deployed by the other apps for the same cluster.
//  3. The scanned files. If several match, the file nearest to the root app's file wins.
func (im *importer) find(a *app, want ref) (object, bool) {
	if im.live != nil {
		o, found := im.live.objects[want]
		return o, found
	}
	for _, root := range append([]*app{a.root()}, im.roots...) {
		if root.cluster != a.root().cluster {
			continue
		}
		for _, owner := range root.tree() {
			if i := slices.IndexFunc(owner.contents, want.matches); i >= 0 {
				return owner.contents[i], true
			}
		}
	}
	files := slices.DeleteFunc(slices.Clone(im.scan.objects), func(o object) bool { return !want.matches(o) })
	if len(files) == 0 {
		return object{}, false
	}
	from := a.root().object.file
	return slices.MaxFunc(files, func(x, y object) int { return from.nearness(x.file) - from.nearness(y.file) }), true
}

// matches reports whether r refers to o. An object without a namespace matches any namespace, because a
// kustomization may set it later. Variables in o's name and namespace are substituted first.
func (r ref) matches(o object) bool {
	if o.GetKind() != r.kind || o.GetName() != r.name && !variable.MatchString(o.GetName()) {
		return false
	}
	if variable.MatchString(o.GetName() + o.GetNamespace()) {
		return o.owner != nil && o.owner.variables.apply(o).ref() == r
	}
	return o.GetNamespace() == r.namespace || o.GetNamespace() == ""
}

// dataOf returns the entries of a ConfigMap or Secret.
func dataOf(o object) map[string]string {
	data := map[string]string{}
	for _, field := range []string{"data", "stringData"} {
		entries, _, _ := unstructured.NestedFieldNoCopy(o.Object, field)
		m, _ := entries.(map[string]any)
		for key, value := range m {
			data[key] = fmt.Sprint(value)
			if decoded, err := base64.StdEncoding.DecodeString(data[key]); err == nil && field == "data" && o.GetKind() == kindSecret {
				data[key] = string(decoded)
			}
		}
	}
	return data
}
