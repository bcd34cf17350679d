// Package order decides which add-ons must be uninstalled before others lose their objects.
package order

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/account"
)

// Graph holds the add-ons of a cluster, by name.
type Graph struct {
	Addons map[string]*addons.Addon
	// Leaving holds the add-ons that are being uninstalled, or are about to be.
	Leaving map[string]bool
	// Objects holds the inventories of the leaving add-ons, and of any other whose users are needed.
	Objects map[string][]manifest.ID
}

// The evidence that one add-on needs another, strongest first.
const (
	declared = iota
	observed
	declaredInCycle
)

// need says that the uninstall of user needs the objects of provider.
type need struct {
	evidence       int
	user, provider string
}

// Users returns, for each add-on, the sorted names of the leaving add-ons that need it. The result has no cycle, so
// one uninstall can always proceed: a need is dropped if it contradicts stronger ones.
func (g Graph) Users() map[string][]string {
	needs := slices.Concat(g.declaredNeeds(), g.observedNeeds())
	slices.SortFunc(needs, func(a, b need) int {
		return cmp.Or(a.evidence-b.evidence, strings.Compare(a.user, b.user), strings.Compare(a.provider, b.provider))
	})
	users, providers := map[string][]string{}, map[string][]string{}
	for _, n := range slices.Compact(needs) {
		// One team cannot hold up another team's add-on.
		mine, theirs := g.Addons[n.provider].Spec.ServiceAccountRef, g.Addons[n.user].Spec.ServiceAccountRef
		if mine != nil && !account.Covers(theirs, mine) {
			continue
		}
		if n.user != n.provider && !reach(n.provider, func(name string) []string { return providers[name] })[n.user] {
			users[n.provider] = append(users[n.provider], n.user)
			providers[n.user] = append(providers[n.user], n.provider)
		}
	}
	for name, all := range users {
		slices.Sort(all)
		users[name] = slices.Compact(all)
	}
	return users
}

// DependsOnLeaving reports whether dependsOn leads from the named add-on to a leaving one.
func (g Graph) DependsOnLeaving(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(reach(name, g.dependsOn))), func(other string) bool { return g.Leaving[other] })
}

// declaredNeeds follows dependsOn, also through add-ons that are not leaving.
func (g Graph) declaredNeeds() (needs []need) {
	dependencies := map[string]map[string]bool{}
	for name := range g.Leaving {
		dependencies[name] = reach(name, g.dependsOn)
	}
	for user, all := range dependencies {
		for provider := range all {
			n := need{declared, user, provider}
			if dependencies[provider][user] {
				n.evidence = declaredInCycle
			}
			needs = append(needs, n)
		}
	}
	return needs
}

// observedNeeds finds what dependsOn may omit. The add-on with a CRD usually runs the operator that removes the
// finalizers of its custom resources. A confined add-on is uninstalled as its ServiceAccount.
func (g Graph) observedNeeds() (needs []need) {
	// A key has an API group, or the ServiceAccount's ID, or a namespace in which an add-on grants permissions.
	providers := map[manifest.ID][]string{}
	for name, objects := range g.Objects {
		for _, id := range objects {
			if key := g.provides(name, id); key != (manifest.ID{}) && !slices.Contains(providers[key], name) {
				providers[key] = append(providers[key], name)
			}
		}
	}
	for user := range g.Leaving {
		for key := range g.uses(user) {
			for _, provider := range providers[key] {
				needs = append(needs, need{observed, user, provider})
			}
		}
	}
	return needs
}

func (g Graph) provides(name string, id manifest.ID) (key manifest.ID) {
	switch {
	case manifest.IsDefinition(id.GroupKind):
		_, key.Group, _ = strings.Cut(id.Name, ".")
	case id.GroupKind.String() == "ServiceAccount":
		key = id
	case id.Group == "rbac.authorization.k8s.io" && g.Addons[name].Spec.ServiceAccountRef == nil:
		key.Namespace = id.Namespace
	}
	return key
}

func (g Graph) uses(name string) map[manifest.ID]bool {
	keys := map[manifest.ID]bool{}
	ref := g.Addons[name].Spec.ServiceAccountRef
	for _, id := range g.Objects[name] {
		var group manifest.ID
		group.Group = id.Group
		keys[group] = true
		if ref != nil {
			keys[manifest.ID{Namespace: id.Namespace}] = true
		}
	}
	if ref != nil {
		id := manifest.ID{Namespace: ref.Namespace, Name: ref.Name}
		id.Kind = "ServiceAccount"
		keys[id] = true
	}
	return keys
}

// dependsOn returns the direct dependencies that exist.
func (g Graph) dependsOn(name string) (names []string) {
	for _, d := range g.Addons[name].Spec.DependsOn {
		if g.Addons[d.Name] != nil {
			names = append(names, d.Name)
		}
	}
	return names
}

// reach returns the names that one or more edges lead to.
func reach(from string, edges func(string) []string) map[string]bool {
	seen := map[string]bool{}
	for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
		for _, next := range edges(queue[0]) {
			if !seen[next] {
				seen[next] = true
				queue = append(queue, next)
			}
		}
	}
	return seen
}
