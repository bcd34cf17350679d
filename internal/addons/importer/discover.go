package importer

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/importer/appset"
	"example.com/fairlead/internal/pkg/fileutil"
)

// maxDepth bounds the nesting of apps that deploy other apps. An app is a unit that Argo CD, Flux or Helm deploys.
// Without a bound, a chart that renders a new app at every level would never finish expanding.
const maxDepth = 16

// importer holds the state of one import.
type importer struct {
	*Options
	// outputCopy is the root of the git working copy that contains the output directory (--out), or "".
	outputCopy string
	roots      []*app
	// remarks are printed before the report.
	remarks []string
	// gaps are the facts that the import lacks, apart from those of single apps.
	gaps     []string
	settings settings
	// clusters are Argo CD's clusters. It is nil if they are unknown.
	clusters  []appset.Cluster
	checkouts []*checkout
	// expansion bounds what aliases add to all the values that the import retains.
	expansion *fileutil.YAMLBudget

	// These fields are set only for an import from files. They hold the scanned files, the paths that the -f
	// arguments name, and the values of --root-values by Chart.yaml.
	scan       scan
	catalog    catalog
	wanted     []location
	rootValues map[location]map[string]any

	// live holds the objects read from the cluster. It is nil for an import from files.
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

// expand converts the apps of one entry, then the apps that they deploy, and so on. It works one level at a time,
// so that an app can use the variables and sources that its siblings deploy. It returns the topmost apps.
func (im *importer) expand(ctx context.Context, roots []*app) []*app {
	for _, a := range roots {
		im.convert(ctx, a)
	}
	for i, a := range roots {
		roots[i] = im.substituteItself(ctx, a)
	}
	roots = im.topmost(roots)
	seen := map[placed]bool{}
	for _, a := range roots {
		seen[placed{a.ref, a.cluster}] = true
	}
	for depth, level := 1, roots; len(level) > 0; depth++ {
		var next []*app
		for _, a := range level {
			next = append(next, im.childrenOf(a, seen)...)
		}
		for _, a := range next {
			if depth == maxDepth {
				a.refuse("apps are nested more than %d deep", maxDepth)
				continue
			}
			im.convert(ctx, a)
		}
		level = next
	}
	return roots
}

// childrenOf creates the apps that `a` deploys. It skips those in seen, because a bootstrap app deploys itself.
func (im *importer) childrenOf(a *app, seen map[placed]bool) []*app {
	for _, raw := range a.contents {
		if !raw.isApp() {
			continue
		}
		o := im.substituted(raw)
		if id := (placed{o.appRef(), a.cluster}); !seen[id] && !a.descendsFrom(id.ref) {
			seen[id] = true
			newApp(o, raw, a)
		}
	}
	return a.children
}

// descendsFrom reports whether r is the app or one of its ancestors.
func (a *app) descendsFrom(r ref) bool { return a != nil && (a.ref == r || a.parent.descendsFrom(r)) }

// convert creates the add-ons of an Application or Kustomization. It renders those that are in a checkout to
// find their objects, which may be further apps. With files, it also generates the apps of an ApplicationSet.
// HelmReleases are converted later, when all sources are known.
func (im *importer) convert(ctx context.Context, a *app) {
	switch a.kind {
	case kindFile:
		return
	case kindApplication:
		im.convertApplication(a)
	case kindKustomization:
		im.convertKustomization(a)
	case kindApplicationSet:
		a.skipped = "it only generates other apps"
		if im.live == nil {
			im.generate(ctx, a)
		}
	}
	im.inspectAll(ctx, a)
}

func (im *importer) inspectAll(ctx context.Context, a *app) {
	for _, d := range a.addons {
		if im.live == nil || d.checkout != nil {
			im.inspect(ctx, a, d)
		}
		im.setDecryption(ctx, a, d)
	}
	if len(a.contents) == 0 { // a cluster's inventory takes precedence
		a.contents = a.rendered
	}
	if im.live != nil {
		return
	}
	im.catalog.addDeployed(a.rendered)
	for _, d := range a.addons {
		a.noteUnread(d)
	}
	if len(a.addons) == 0 && len(a.problems) > 0 && a.kind != kindApplicationSet {
		a.gap("the folders of blocked apps may hold further apps; unblock them, or import from the cluster")
	}
}

func (im *importer) generate(ctx context.Context, set *app) {
	generated, err := appset.Expand(ctx, set.object.Unstructured, appset.Inputs{
		Clusters: func() []appset.Cluster {
			if im.clusters == nil {
				set.gap("Argo CD's clusters are unknown; pass --%s with the output of: kubectl -n %s get secret -l %s=cluster -o yaml",
					FlagClusters, set.namespace, argoSecretType)
				set.skipped = "it only generates other apps, and its clusters are unknown"
			}
			return im.clusters
		},
		Repository: func(url string) (fs.FS, error) {
			if c := im.repository(url, "").top.in; c != nil {
				return c.files, nil
			}
			return nil, errors.New("its repository is not among the -f arguments")
		},
	})
	if err != nil {
		set.refuse("%v", err)
		set.gap("the apps of %s are unknown; import from the cluster", set)
	}
	for _, o := range generated {
		set.contents = append(set.contents, object{Unstructured: o, owner: set})
	}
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
