package preview

import (
	"maps"
	"slices"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/promotion"
)

// sameRemoval is the time within which the deletions of add-ons count as one removal. kubectl and scripts delete
// Addons one by one, in any order.
const sameRemoval = 10 * time.Second

// uninstallGraph holds the add-ons of a cluster, by name. It decides which of them must be uninstalled before others
// lose their objects.
type uninstallGraph struct {
	Addons map[string]*addons.Addon
	// Leaving holds the add-ons that are being uninstalled, or are about to be.
	Leaving map[string]bool
	// Objects holds the inventories of the leaving add-ons, and of any other whose users are needed.
	Objects map[string][]manifest.ID
}

// Users returns, for each add-on, the sorted names of the leaving add-ons that need it. The result has no cycle, so
// one uninstall can always proceed: a need is dropped if it contradicts earlier ones, and dependsOn comes first.
func (g uninstallGraph) Users() map[string][]string {
	users, waitedForBy := map[string][]string{}, g.parents()
	for _, needs := range []func(string) map[string]bool{g.declaredNeeds, g.droppedNeeds, g.observedNeeds(), g.unknownNeeds} {
		for _, user := range slices.Sorted(maps.Keys(g.Leaving)) {
			for _, provider := range slices.Sorted(maps.Keys(needs(user))) {
				if g.mayDelay(user, provider) && !reach(provider, func(name string) []string { return waitedForBy[name] })[user] {
					users[provider] = append(users[provider], user)
					waitedForBy[user] = append(waitedForBy[user], provider)
				}
			}
		}
	}
	for name, all := range users {
		slices.Sort(all)
		users[name] = slices.Compact(all)
	}
	return users
}

// Lagging returns the add-ons that stay, and have a waiting change that ends their dependency on the named one.
func (g uninstallGraph) Lagging(name string) (users []string) {
	for user, a := range g.Addons {
		if a.DeletionTimestamp.IsZero() && g.droppedNeeds(user)[name] && g.mayDelay(user, name) {
			users = append(users, user)
		}
	}
	return users
}

// DependsOnLeaving reports whether dependsOn leads from the named add-on to a leaving one.
func (g uninstallGraph) DependsOnLeaving(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(reach(name, g.dependsOn))), func(other string) bool { return g.Leaving[other] })
}

// parents returns, for each Addon, the leaving add-ons that contain it. Their uninstalls wait for its deletion, so
// it must not wait for them.
func (g uninstallGraph) parents() map[string][]string {
	parents := map[string][]string{}
	for name := range g.Leaving {
		for _, id := range g.Objects[name] {
			if manifest.IsAddon(id.GroupKind) {
				parents[id.Name] = append(parents[id.Name], name)
			}
		}
	}
	return parents
}

// mayDelay is false if user belongs to another team, which must not hold up provider.
func (g uninstallGraph) mayDelay(user, provider string) bool {
	owner := g.Addons[provider].Spec.ServiceAccountRef
	return user != provider && (owner == nil || account.Covers(g.Addons[user].Spec.ServiceAccountRef, owner))
}

// declaredNeeds follows dependsOn, also through add-ons that are not leaving.
func (g uninstallGraph) declaredNeeds(user string) map[string]bool { return reach(user, g.dependsOn) }

// droppedNeeds returns the dependencies of the running release that a waiting change has removed from dependsOn.
func (g uninstallGraph) droppedNeeds(user string) map[string]bool {
	needs := map[string]bool{}
	for _, name := range promotion.DroppedDependencies(g.Addons[user]) {
		if g.Addons[name] != nil {
			needs[name] = true
		}
	}
	return needs
}

// unknownNeeds returns the add-ons that were deleted together with user, if its dependsOn leads to an Addon that is
// gone. That Addon may have depended on any of them, and in a cycle one Addon always goes before its dependent.
func (g uninstallGraph) unknownNeeds(user string) map[string]bool {
	needs, deleted := map[string]bool{}, g.Addons[user].DeletionTimestamp
	chain := append(slices.Collect(maps.Keys(g.declaredNeeds(user))), user)
	if deleted == nil || !slices.ContainsFunc(chain, func(name string) bool { return len(g.dependsOn(name)) < len(g.Addons[name].Spec.DependsOn) }) {
		return needs
	}
	for name := range g.Leaving {
		if other := g.Addons[name].DeletionTimestamp; other != nil && other.Sub(deleted.Time).Abs() < sameRemoval {
			needs[name] = true
		}
	}
	return needs
}

// observedNeeds finds what dependsOn may omit. The add-on with a CRD usually runs the operator that removes the
// finalizers of its custom resources. A confined add-on is uninstalled as its ServiceAccount.
func (g uninstallGraph) observedNeeds() func(user string) map[string]bool {
	// A key has an API group, or the ServiceAccount's ID, or a namespace in which an add-on grants permissions.
	providers := map[manifest.ID][]string{}
	for name, objects := range g.Objects {
		for _, id := range objects {
			if key := g.provides(name, id); key != (manifest.ID{}) {
				providers[key] = append(providers[key], name)
			}
		}
	}
	return func(user string) map[string]bool {
		needs := map[string]bool{}
		for key := range g.uses(user) {
			for _, provider := range providers[key] {
				needs[provider] = true
			}
		}
		return needs
	}
}

func (g uninstallGraph) provides(name string, id manifest.ID) (key manifest.ID) {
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

func (g uninstallGraph) uses(name string) map[manifest.ID]bool {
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
func (g uninstallGraph) dependsOn(name string) (names []string) {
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
