package importer

import "slices"

// linkDeployers records which apps deploy which, in the fields app.deploys and app.deployers. The fields
// app.parent and app.children are not enough, because they form a tree. A tree cannot show that two apps deploy
// the same app, that apps deploy each other, or that a root app deploys itself along with its children.
func (im *importer) linkDeployers() {
	apps := slices.DeleteFunc(flatten(im.roots), func(a *app) bool { return a.undeployed || a.kind == kindFile })
	for _, a := range apps {
		deploys := im.deployedBy(a)
		for _, b := range apps {
			if a != b && (b.parent == a || deploys(b)) {
				a.deploys, b.deployers = append(a.deploys, b), append(b.deployers, a)
			}
		}
	}
	// An Application or ApplicationSet may be listed as a root even though an Application deploys it. Make it a
	// child of that Application, so that sync waves and selection by name apply to it as to any other child.
	im.roots = slices.DeleteFunc(im.roots, func(a *app) bool {
		i := slices.IndexFunc(a.deployers, func(d *app) bool { return d.kind == kindApplication && !slices.Contains(a.tree(), d) })
		if i < 0 || appGroups[a.kind] != groupArgo {
			return false
		}
		a.parent = a.deployers[i]
		a.parent.children = append(a.parent.children, a)
		return true
	})
}

// deployedBy returns a function that takes an app b and reports whether the app `a` deploys b directly.
func (im *importer) deployedBy(a *app) func(*app) bool {
	if im.live != nil {
		return func(b *app) bool { return deploys(a, b) }
	}
	listed := map[ref]bool{}
	for _, raw := range a.contents {
		if raw.isApp() {
			listed[im.substituted(raw).appRef()] = true
		}
	}
	return func(b *app) bool {
		// A matching name is not enough, because another cluster may have an app of the same name. The root apps
		// of a and b must also come from the same file or target the same cluster.
		return listed[b.ref] && (a.root().object.file == b.root().object.file || a.root().cluster == b.root().cluster)
	}
}

// reachable returns a and every app that it deploys, directly or indirectly.
func (a *app) reachable() []*app {
	all := []*app{a}
	for i := 0; i < len(all); i++ {
		for _, next := range all[i].deploys {
			all = appendNew(all, next)
		}
	}
	return all
}

// withAncestors returns the given apps and every app that deploys them, directly or indirectly. Each app comes
// after its deployers, except within a cycle.
func withAncestors(apps []*app) (all []*app) {
	seen := map[*app]bool{}
	var visit func(*app)
	visit = func(a *app) {
		if seen[a] {
			return
		}
		seen[a] = true
		for _, deployer := range a.deployers {
			visit(deployer)
		}
		all = append(all, a)
	}
	for _, a := range apps {
		visit(a)
	}
	return all
}
