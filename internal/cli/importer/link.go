package importer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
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
	for _, a := range apps {
		if !a.imported() {
			continue
		}
		var dependencies []addons.Dependency
		for _, needed := range a.dependencies(apps) {
			for _, name := range a.addonsOf(needed) {
				dependencies = appendNew(dependencies, addons.Dependency{Name: name})
			}
		}
		if len(dependencies) > maxDependencies {
			a.note("dependsOn is limited to %d of its %d dependencies", maxDependencies, len(dependencies))
			dependencies = dependencies[:maxDependencies]
		}
		for _, d := range a.addons {
			d.Spec.DependsOn = dependencies
		}
	}
	breakCycles(apps)
}

// dependencies returns the apps that this app waits for, including those that its ancestors wait for.
func (a *app) dependencies(apps []*app) (all []*app) {
	for at := a; at != nil; at = at.parent {
		for _, need := range at.dependsOn {
			if i := slices.IndexFunc(apps, func(other *app) bool { return other.ref == need }); i >= 0 {
				all = append(all, apps[i])
			} else {
				a.note("its dependency %s was not found", need)
			}
		}
		all = append(all, at.previousWave()...)
	}
	return slices.DeleteFunc(all, func(other *app) bool { return slices.Contains(other.tree(), a) })
}

// previousWave returns the sibling apps in the Argo CD sync wave that immediately precedes this app's wave.
func (a *app) previousWave() (all []*app) {
	if a.parent == nil || a.parent.kind != kindApplication {
		return nil
	}
	for _, sibling := range a.parent.children {
		switch {
		case sibling.wave() >= a.wave():
		case len(all) == 0 || sibling.wave() > all[0].wave():
			all = []*app{sibling}
		case sibling.wave() == all[0].wave():
			all = append(all, sibling)
		}
	}
	return all
}

func (a *app) wave() int {
	wave, _ := strconv.Atoi(a.object.GetAnnotations()["argocd.argoproj.io/sync-wave"])
	return wave
}

// addonsOf returns the names of the add-ons that replace the app `needed` and its descendants. If one of those
// apps is not imported, it records a note on `a`, the app that depends on them.
func (a *app) addonsOf(needed *app) (names []string) {
	for _, part := range needed.tree() {
		if part.cluster != a.cluster {
			continue
		}
		if !part.imported() && part.skipped == "" && part.mergedInto == nil {
			a.note("its dependency %s is not imported", part)
			continue
		}
		for _, d := range part.addons {
			names = append(names, d.Name)
		}
	}
	return names
}

// breakCycles removes each dependency that would close a cycle. Cycles can arise because an add-on inherits the
// dependencies of its app's ancestors, and because a Kustomization and a HelmRelease may be merged into one
// add-on.
func breakCycles(apps []*app) {
	edges := map[string][]addons.Dependency{}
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
				circular := reaches(on.Name, d.Name, map[string]bool{})
				if circular {
					a.note("its dependency on %s would be circular and is left out", on.Name)
				}
				return circular
			})
			edges[d.Name] = d.Spec.DependsOn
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
