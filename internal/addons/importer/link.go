package importer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	maxName         = 63
	maxDependencies = 32
)

var notInLabel = regexp.MustCompile(`[^a-z0-9]+`)

// label turns text into a DNS label.
func label(text string) string {
	name := strings.Trim(notInLabel.ReplaceAllString(strings.ToLower(text), "-"), "-")
	if len(name) > maxName {
		return fmt.Sprintf("%.54s-%.4x", name, sha256.Sum256([]byte(name)))
	}
	return name
}

// assignNames names the add-ons of one cluster. An app is a unit that Argo CD, Flux or Helm deploys, and each
// add-on is named after the app that it replaces. The namespace and a number are added where necessary to make the
// name unique. Names do not depend on which apps are selected for import.
func assignNames(apps []*app) {
	type owned struct {
		*addon
		names []string
	}
	var all []owned
	users := map[string]int{}
	for _, a := range apps {
		for _, d := range a.addons {
			name := a.name
			if len(a.addons) > 1 {
				name += "-" + d.suffix
			}
			if a.kind == kindKustomization && slices.ContainsFunc(a.children, func(child *app) bool { return child.name == a.name }) {
				name += "-manifests"
			}
			names := []string{label(name), label(d.Spec.Namespace + "-" + name)}
			all = append(all, owned{d, names})
			users[names[0]]++
		}
	}
	taken := map[string]bool{}
	for _, d := range all {
		if d.Name = d.names[0]; users[d.Name] > 1 {
			d.Name = d.names[1]
		}
		for n := 2; taken[d.Name] || d.Name != d.names[0] && users[d.Name] > 0; n++ {
			d.Name = label(d.names[1] + "-" + strconv.Itoa(n))
		}
		taken[d.Name] = true
	}
}

// link sets each add-on's dependsOn. It leaves out dependencies that are not imported, because an add-on would
// wait forever for a dependency that does not exist.
func link(apps []*app) {
	l := linker{byRef: map[ref]*app{}, waves: map[*app]map[int][]*app{}, trees: map[*app][]*app{}}
	for _, a := range apps {
		if !a.undeployed && l.byRef[a.ref] == nil {
			l.byRef[a.ref] = a
		}
	}
	for _, a := range apps {
		if a.imported() {
			dependencies := l.dependencies(a)
			for _, d := range a.addons {
				d.Spec.DependsOn = dependencies
			}
		}
	}
	breakCycles(apps)
}

// linker indexes the apps of one cluster.
type linker struct {
	byRef map[ref]*app
	// waves holds an Application's children by sync wave, and trees the results of app.tree.
	waves map[*app]map[int][]*app
	trees map[*app][]*app
}

// dependencies returns the add-ons that `a` waits for, including those that its ancestors wait for.
func (l linker) dependencies(a *app) (all []addons.Dependency) {
	for at := a; at != nil; at = at.parent {
		for _, group := range [][]*app{l.named(a, at.dependsOn), l.previousWave(at)} {
			for _, needed := range group {
				all = l.appendAddons(all, a, needed)
				if len(all) > maxDependencies {
					a.note("dependsOn is limited to the first %d of its dependencies", maxDependencies)
					return all[:maxDependencies]
				}
			}
		}
	}
	return all
}

func (l linker) named(a *app, needs []ref) (all []*app) {
	for _, need := range needs {
		if other := l.byRef[need]; other == nil {
			a.note("its dependency %s was not found", need)
		} else {
			all = append(all, other)
		}
	}
	return all
}

// previousWave returns the sibling apps in the Argo CD sync wave that immediately precedes a's wave.
func (l linker) previousWave(a *app) (previous []*app) {
	if a.parent == nil || a.parent.kind != kindApplication {
		return nil
	}
	if l.waves[a.parent] == nil {
		waves := map[int][]*app{}
		for _, sibling := range a.parent.children {
			waves[sibling.wave()] = append(waves[sibling.wave()], sibling)
		}
		l.waves[a.parent] = waves
	}
	own, best := a.wave(), math.MinInt
	for wave, apps := range l.waves[a.parent] {
		if wave < own && wave > best {
			best, previous = wave, apps
		}
	}
	return previous
}

func (a *app) wave() int {
	wave, _ := strconv.Atoi(a.object.GetAnnotations()["argocd.argoproj.io/sync-wave"])
	return wave
}

// appendAddons appends the add-ons that replace the app `needed` and its descendants, until there are too many. If
// one of those apps is not imported, it records a note on `a`, the app that depends on them.
func (l linker) appendAddons(all []addons.Dependency, a, needed *app) []addons.Dependency {
	if a.descendsFrom(needed.ref) {
		return all
	}
	if l.trees[needed] == nil {
		l.trees[needed] = needed.tree()
	}
	for _, part := range l.trees[needed] {
		switch {
		case len(all) > maxDependencies:
			return all
		case part.cluster != a.cluster:
		case !part.imported() && part.skipped == "" && part.mergedInto == nil:
			a.note("its dependency %s is not imported", part)
		default:
			for _, d := range part.addons {
				all = appendNew(all, addons.Dependency{Name: d.Name})
			}
		}
	}
	return all
}

// breakCycles removes each dependency that would close a cycle. Cycles can arise because an add-on inherits the
// dependencies of its app's ancestors, and because a Kustomization and a HelmRelease may be merged into one
// add-on.
func breakCycles(apps []*app) {
	edges, needed := map[string][]addons.Dependency{}, map[string]bool{}
	var reaches func(from, to string, seen map[string]bool) bool
	reaches = func(from, to string, seen map[string]bool) bool {
		if from == to || seen[from] {
			return from == to
		}
		seen[from] = true
		return slices.ContainsFunc(edges[from], func(next addons.Dependency) bool { return reaches(next.Name, to, seen) })
	}
	for _, a := range apps {
		for _, d := range a.addons {
			d.Spec.DependsOn = slices.DeleteFunc(slices.Clone(d.Spec.DependsOn), func(on addons.Dependency) bool {
				// Only an add-on that another depends on can close a cycle.
				circular := on.Name == d.Name || needed[d.Name] && reaches(on.Name, d.Name, map[string]bool{})
				if circular {
					a.note("its dependency on %s would be circular and is left out", on.Name)
				}
				return circular
			})
			edges[d.Name] = d.Spec.DependsOn
			for _, on := range d.Spec.DependsOn {
				needed[on.Name] = true
			}
		}
	}
}

// dedupeNamespaceMetadata retains namespaceMetadata on only the first add-on of each namespace, because a
// namespace can have only one owner.
func dedupeNamespaceMetadata(apps []*app) {
	owners := map[string]*addon{}
	for _, a := range apps {
		for _, d := range a.addons {
			if d.Spec.NamespaceMetadata == nil || !a.imported() {
				continue
			}
			owner := cmp.Or(owners[d.Spec.Namespace], d)
			if owners[d.Spec.Namespace] = owner; owner == d {
				continue
			}
			if !reflect.DeepEqual(owner.Spec.NamespaceMetadata, d.Spec.NamespaceMetadata) {
				a.note("its managedNamespaceMetadata is not carried over, because the add-on %s sets other metadata", owner.Name)
			}
			d.Spec.NamespaceMetadata = nil
		}
	}
}
