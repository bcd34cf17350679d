package importer

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const kindAppProject = "AppProject"

// onlyWildcards matches a list, in JSON, whose entries allow everything.
var onlyWildcards = regexp.MustCompile(`^\[("\*"|\{("\w+":"\*",?)+\}|,)+\]$`)

// applyProject converts the sync windows of an Application's AppProject, and notes its other restrictions.
func (im *importer) applyProject(a *app) {
	if a.kind != kindApplication || len(a.addons) == 0 {
		return
	}
	project, found := im.projectOf(a)
	if !found {
		// Files rarely hold the project "default", which Argo CD creates.
		if name := projectName(a); name != "default" || im.live != nil && im.live.Cluster == nil {
			a.note("AppProject %s is not in the input, so its sync windows and restrictions are not carried over", name)
		}
		return
	}
	if fields := restrictions(project); len(fields) > 0 {
		a.note("%s of AppProject %s is not enforced; confine the add-on as a team's (docs/addons/teams.md)", strings.Join(fields, ", "), project.GetName())
	}
	a.convertWindows(project.GetName(), im.windowsOf(a))
	for _, parent := range withAncestors(a.deployers...) {
		im.noteWindowsOfParent(a, parent)
	}
	im.noteWindowsOfParent(a, a.parent)
}

// noteWindowsOfParent warns that a parent's windows delayed changes to the app's manifest, such as a new version.
func (im *importer) noteWindowsOfParent(a, parent *app) {
	if parent != nil && parent.kind == kindApplication && len(im.windowsOf(a)) == 0 && len(im.windowsOf(parent)) > 0 {
		a.note("the sync windows of %s no longer delay changes to its definition; set windows on the GitSync", parent)
	}
}

func projectName(a *app) string { return cmp.Or(a.object.stringAt("spec", "project"), "default") }

// projectOf finds an Application's AppProject, which is in Argo CD's namespace even if the Application is not.
func (im *importer) projectOf(a *app) (object, bool) {
	for _, namespace := range []string{a.object.stringAt("status", "controllerNamespace"), a.namespace, argoNamespace} {
		if o, found := im.find(a, ref{kindAppProject, namespace, projectName(a)}); found {
			return o, true
		}
	}
	return object{}, false
}

// windowsOf returns the sync windows that apply to an Application.
func (im *importer) windowsOf(a *app) []syncWindow {
	project, found := im.projectOf(a)
	if !found {
		return nil
	}
	var spec struct {
		SyncWindows []syncWindow `json:"syncWindows"`
	}
	a.decode(project, &spec, append(harmlessIn(kindAppProject), otherFields(project)...)...)
	var own argoSpec
	(&app{}).decode(a.object, &own)
	im.completeDestination(&own)
	return slices.DeleteFunc(spec.SyncWindows, func(w syncWindow) bool { return !w.matches(a.name, &own) })
}

// otherFields names the fields of a project's spec, except its windows and its description.
func otherFields(project object) []string {
	spec, _ := project.Object["spec"].(map[string]any)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(spec)), func(name string) bool { return name == "syncWindows" || name == "description" })
}

// restrictions names the fields of a project that may forbid something.
func restrictions(project object) []string {
	spec, _ := project.Object["spec"].(map[string]any)
	return slices.DeleteFunc(otherFields(project), func(name string) bool {
		value, _ := json.Marshal(spec[name]) // cannot fail: the spec was decoded from JSON
		return slices.Contains([]string{"null", "false", "[]"}, string(value)) || onlyWildcards.Match(value) && !strings.HasSuffix(name, "Blacklist")
	})
}
