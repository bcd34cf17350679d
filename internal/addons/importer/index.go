package importer

import "slices"

// catalog indexes the objects of a file import. Its keys have no namespace, because a kustomization may set one.
type catalog struct {
	// written holds the objects as they are in the files, and deployed the objects that apps render.
	written, deployed map[ref][]object
	// unnamed holds, by kind, the deployed objects whose names still have variables.
	unnamed map[string][]object
}

func newCatalog() catalog {
	return catalog{written: map[ref][]object{}, deployed: map[ref][]object{}, unnamed: map[string][]object{}}
}

// anyNamespace returns r's key in a catalog.
func (r ref) anyNamespace() ref {
	if r.kind == anyGenerator.kind {
		return anyGenerator
	}
	return ref{kind: r.kind, name: r.name}
}

func (c catalog) addDeployed(objects []object) {
	for _, o := range objects {
		switch key := o.ref().anyNamespace(); {
		case o.owner == nil:
		case variable.MatchString(key.name):
			c.unnamed[key.kind] = append(c.unnamed[key.kind], o)
		default:
			c.deployed[key] = append(c.deployed[key], o)
		}
	}
}

// name substitutes the variables in the names of one kind's objects. That waits for the first lookup, because
// an app's siblings may deploy its variables.
func (c catalog) name(kind string) {
	pending := c.unnamed[kind]
	delete(c.unnamed, kind)
	for _, o := range pending {
		if v := o.owner.variables; v != nil && v.resolving {
			c.unnamed[kind] = append(c.unnamed[kind], o)
			continue
		}
		key := o.owner.variables.apply(o).ref().anyNamespace()
		c.deployed[key] = append(c.deployed[key], o)
	}
}

// find looks up an object that the given app refers to. With -f, it returns the object before variable
// substitution, and searches in this order:
//  1. The objects deployed by the app's root app and all of its descendants.
//  2. The objects deployed by the other apps for the same cluster.
//  3. The files, except those of another cluster. If several match, the file nearest to the root app's file wins.
func (im *importer) find(a *app, want ref) (object, bool) {
	if im.live != nil {
		o, found := im.live.objects[want]
		return o, found
	}
	im.catalog.name(want.kind)
	root := a.root()
	deployed := im.catalog.deployed[want.anyNamespace()]
	for _, inScope := range []func(*app) bool{
		func(other *app) bool { return other == root },
		func(other *app) bool { return other.cluster == root.cluster && !other.undeployed },
	} {
		if i := slices.IndexFunc(deployed, func(o object) bool { return inScope(o.owner.root()) && want.matches(o) }); i >= 0 {
			return deployed[i], true
		}
	}
	from := root.object.file
	files := slices.DeleteFunc(slices.Clone(im.catalog.written[want.anyNamespace()]), func(o object) bool {
		return !want.matches(o) || im.isIgnored(o.file) || o.file.belongsElsewhere(from)
	})
	if len(files) == 0 {
		return object{}, false
	}
	return slices.MaxFunc(files, func(x, y object) int { return from.nearness(x.file) - from.nearness(y.file) }), true
}

// belongsElsewhere reports whether l and `from` are in the folders of different clusters.
func (l location) belongsElsewhere(from location) bool {
	own, other := l.cluster(), from.cluster()
	return own != "" && other != "" && own != other
}

// matches reports whether o, which has r's kind and name, is in r's namespace. An object without a namespace
// matches any, because a kustomization may set it later.
func (r ref) matches(o object) bool {
	if o.owner != nil && variable.MatchString(o.GetNamespace()) {
		o = o.owner.variables.apply(o)
	}
	return o.GetNamespace() == r.namespace || o.GetNamespace() == ""
}
