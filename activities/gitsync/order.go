package gitsync

import (
	"maps"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// dependencies maps each Addon to those that it depends on once the plan is applied.
type dependencies map[string][]addons.Dependency

func (p *plan) dependencies() dependencies {
	d := dependencies{}
	for name, a := range p.existing {
		d[name] = a.Spec.DependsOn
	}
	for _, w := range p.writes {
		d[w.name] = w.spec.DependsOn
	}
	return d
}

// waves groups the writes into batches, so that an Addon is written in a later batch than its dependencies. The
// caller need not wait for one batch to become Ready before writing the next. An updated dependency is not Ready
// until it has synced, and the dependent Addon itself waits for its dependencies to be Ready.
func (d dependencies) waves(writes []write) (waves [][]write) {
	depths, byDepth := map[string]int{}, map[int][]write{}
	for _, w := range writes {
		depth := d.depth(w.name, depths)
		byDepth[depth] = append(byDepth[depth], w)
	}
	for _, depth := range slices.Sorted(maps.Keys(byDepth)) {
		waves = append(waves, byDepth[depth])
	}
	return waves
}

// depth returns the length of the longest dependency chain that starts at the named Addon. The map `known` caches
// the results. An Addon is entered there before its dependencies are visited, so a cycle cannot recurse forever.
func (d dependencies) depth(name string, known map[string]int) int {
	depth, ok := known[name]
	if ok {
		return depth
	}
	known[name] = 0
	for _, dependency := range d[name] {
		depth = max(depth, 1+d.depth(dependency.Name, known))
	}
	known[name] = depth
	return depth
}

// reaches reports whether name depends, directly or not, on one of targets.
func (d dependencies) reaches(name string, targets, visited map[string]bool) bool {
	if len(targets) == 0 || visited[name] {
		return false
	}
	visited[name] = true
	return slices.ContainsFunc(d[name], func(next addons.Dependency) bool { return targets[next.Name] || d.reaches(next.Name, targets, visited) })
}
