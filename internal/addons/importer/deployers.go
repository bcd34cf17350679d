package importer

import "slices"

// linkDeployers completes the tree of an import from files. An Application or ApplicationSet may be listed as a
// root even though an Application deploys it. It becomes a child of that Application, so that sync waves and
// selection by name apply to it as to any other child. A cluster's apps are already linked, by live.link.
func (im *importer) linkDeployers() {
	if im.live != nil {
		return
	}
	listedBy := map[ref][]*app{}
	for _, a := range flatten(im.roots) {
		for _, raw := range a.contents {
			if a.kind == kindApplication && !a.undeployed && raw.isApp() && raw.group() == groupArgo {
				child := im.substituted(raw).appRef()
				listedBy[child] = append(listedBy[child], a)
			}
		}
	}
	for _, a := range im.roots {
		// A matching name is not enough, because another cluster may have an app of the same name. Both roots must
		// also come from the same file or target the same cluster.
		a.deployers = slices.DeleteFunc(slices.Clone(listedBy[a.ref]), func(d *app) bool {
			return a.undeployed || d.root().object.file != a.object.file && d.root().cluster != a.cluster
		})
	}
	im.roots = slices.DeleteFunc(im.roots, (*app).attach)
}

// attach makes a root app the child of its first deployer that is not among its own descendants. It reports
// whether there is one.
func (a *app) attach() bool {
	i := slices.IndexFunc(a.deployers, func(d *app) bool { return d.root() != a })
	if i >= 0 {
		a.parent = a.deployers[i]
		a.parent.children = append(a.parent.children, a)
	}
	return i >= 0
}

// withAncestors returns the given apps and every app that deploys them, directly or indirectly. Each app comes
// after its deployers, except within a cycle.
func withAncestors(apps ...*app) []*app {
	return closure(apps, func(a *app) []*app { return a.deployers })
}

// withDescendants returns the given apps and every app that they deploy, directly or indirectly.
func withDescendants(apps ...*app) []*app {
	return closure(apps, func(a *app) []*app { return a.deploys })
}

func closure(apps []*app, next func(*app) []*app) (all []*app) {
	seen := map[*app]bool{}
	var visit func([]*app)
	visit = func(apps []*app) {
		for _, a := range apps {
			if !seen[a] {
				seen[a] = true
				visit(next(a))
				all = append(all, a)
			}
		}
	}
	visit(apps)
	return all
}

func appsWhere(apps []*app, matches func(*app) bool) []*app {
	return slices.DeleteFunc(slices.Clone(apps), func(a *app) bool { return !matches(a) })
}

func setOf[T comparable](items []T) map[T]bool {
	has := make(map[T]bool, len(items))
	for _, item := range items {
		has[item] = true
	}
	return has
}
