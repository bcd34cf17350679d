package importer

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// projectLimits holds the fields of an AppProject that confine an app, and that it inherits from global projects.
type projectLimits struct {
	SourceRepos                                          []string
	Destinations                                         []struct{ Server, Name, Namespace string }
	ClusterResourceWhitelist, NamespaceResourceWhitelist []resourcePattern
	ClusterResourceBlacklist, NamespaceResourceBlacklist []resourcePattern
	DestinationServiceAccounts                           []struct{}
}

type resourcePattern struct{ Group, Kind, Name string }

func (p resourcePattern) matchesAll() bool {
	return p.Group == "*" && p.Kind == "*" && (p.Name == "" || p.Name == "*")
}

// blockLostProtections refuses each app whose add-ons would lack a protection, unless the user accepts that.
func (im *importer) blockLostProtections(apps []*app) {
	for _, a := range apps {
		if lost := a.lostProtections(); len(lost) > 0 && len(a.addons) > 0 && !im.AcceptLoss {
			a.refuse("%s; pass --%s to import it anyway", strings.Join(lost, "; "), FlagAcceptLoss)
		}
	}
}

// lostProtections describes the protections that an app's add-ons lack. They include the signature checks of its
// parents, whose sources hold the app's own manifest, and which may have no add-on, and the order in which they roll out.
func (a *app) lostProtections() (all []string) {
	for _, at := range a.lineage() {
		all = append(all, at.unverified...)
		if at == a || at.mergedInto == a {
			all = append(all, at.unconfined...)
		}

		if at.kind == kindApplicationSet && at.object.stringAt("spec", "strategy", "type") == "RollingSync" {
			all = append(all, "the RollingSync of "+at.String()+" is not carried over, so a change reaches all its add-ons at once "+
				"until you set follow on the GitSync of each later cluster, or dependsOn within one cluster"+orderGuide)
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// lineage returns the app and every app above it.
func (a *app) lineage() []*app {
	return closure([]*app{a}, func(at *app) []*app {
		return appsWhere(append(slices.Clone(at.deployers), at.parent), func(above *app) bool { return above != nil })
	})
}

// unseenProtections returns one remark that names the protections of imported apps that the input cannot show, if any.
func unseenProtections(apps []*app) []string {
	unseen := map[string]bool{}

	for _, a := range appsWhere(apps, (*app).imported) {
		for _, at := range a.lineage() {
			maps.Copy(unseen, setOf(at.unseen))
		}
	}

	if len(unseen) == 0 {
		return nil
	}

	return []string{"a protection may be lost, because the input does not show " + strings.Join(slices.Sorted(maps.Keys(unseen)), ", or ")}
}

func (a *app) loseSignature(tool, source string) {
	a.unverified = appendNew(a.unverified, tool+" verifies the signature of "+source+", but Fairlead does not, and will deploy unsigned content")
}

// recordProtections records how an Application is protected by its AppProject, which comes first, and the global ones.
func (im *importer) recordProtections(a *app, projects []object) {
	for _, field := range restrictions(projects[0]) {
		if field == "signatureKeys" || field == "sourceIntegrity" {
			a.loseSignature("Argo CD", fmt.Sprintf("the sources in AppProject %s (%s)", projectName(a), field))
		}
	}

	// Argo CD joins the lists of a project and its global projects.
	joined := map[string][]any{}

	for _, project := range projects {
		for _, field := range otherFields(project) {
			items, _ := project.valueAt("spec", field).([]any)
			joined[field] = append(joined[field], items...)
		}
	}

	var limits projectLimits

	text, _ := json.Marshal(joined) // cannot fail: the lists were decoded from JSON
	if err := json.Unmarshal(text, &limits); err != nil {
		a.refuse("AppProject %s: invalid spec: %v", projectName(a), err)
	}

	var spec argoSpec

	(&app{}).decode(a.object, &spec)
	im.completeDestination(&spec)

	if fields := limits.confining(&spec); len(fields) > 0 {
		a.unconfined = appendNew(a.unconfined, fmt.Sprintf("AppProject %s confines its apps with %s, but their add-ons have Fairlead's permissions "+
			"until you set serviceAccountRef (docs/addons/teams.md)", projectName(a), strings.Join(fields, ", ")))
	}
}

// confining names the fields that forbid an Application something. An empty list of sources, destinations or
// cluster-scoped kinds allows none.
func (l projectLimits) confining(spec *argoSpec) []string {
	confines := map[string]bool{
		"sourceRepos":                !slices.ContainsFunc(l.SourceRepos, isWildcard) || slices.ContainsFunc(l.SourceRepos, isDenial),
		"destinations":               !l.allowsEveryNamespace(spec),
		"clusterResourceWhitelist":   !slices.ContainsFunc(l.ClusterResourceWhitelist, resourcePattern.matchesAll),
		"namespaceResourceWhitelist": len(l.NamespaceResourceWhitelist) > 0 && !slices.ContainsFunc(l.NamespaceResourceWhitelist, resourcePattern.matchesAll),
		"clusterResourceBlacklist":   len(l.ClusterResourceBlacklist) > 0,
		"namespaceResourceBlacklist": len(l.NamespaceResourceBlacklist) > 0,
		"destinationServiceAccounts": len(l.DestinationServiceAccounts) > 0,
	}

	return slices.DeleteFunc(slices.Sorted(maps.Keys(confines)), func(field string) bool { return !confines[field] })
}

// allowsEveryNamespace considers only the Application's own cluster, because an add-on cannot reach another.
func (l projectLimits) allowsEveryNamespace(spec *argoSpec) (allowed bool) {
	own := []string{spec.Destination.Server, spec.Destination.Name}
	if spec.remoteCluster() == "" {
		own = append(own, "https://kubernetes.default.svc", "in-cluster")
	}

	for _, to := range l.Destinations {
		if isDenial(to.Server) || isDenial(to.Name) || isDenial(to.Namespace) {
			return false
		}

		patterns := slices.DeleteFunc([]string{to.Server, to.Name}, func(pattern string) bool { return pattern == "" })
		allowed = allowed || isWildcard(to.Namespace) && matchesGlob(patterns, own)
	}

	return allowed
}

func isWildcard(pattern string) bool { return pattern == "*" || pattern == "**" }

func isDenial(pattern string) bool { return strings.HasPrefix(pattern, "!") }
