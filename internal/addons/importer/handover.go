package importer

import (
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/text"
)

// resources maps app kinds to kubectl resource names. The names are fully qualified, because other operators
// define kinds with the same names.
var resources = map[string]string{
	kindApplication:    "applications." + groupArgo,
	kindApplicationSet: "applicationsets." + groupArgo,
	kindKustomization:  "kustomizations." + groupKustomize,
	kindHelmRelease:    "helmreleases." + groupHelm,
	kindResourceSet:    "resourcesets." + groupFluxOperator,
	kindFluxInstance:   "fluxinstances." + groupFluxOperator,
	kindRelease:        "secret",
}

// handover builds the shell commands that move the imported apps of one cluster to Fairlead. An app is a unit that
// Argo CD, Flux or Helm deploys, such as an Application or a Helm release.
type handover struct {
	*importer
	cluster string
	// affected holds the imported apps and their ancestors, parents first.
	affected []*app
	// retained holds the apps that cannot be deleted, because they or apps below them have objects that are not
	// imported. held holds those that cannot be resumed either, because that would sync an add-on's objects.
	retained, held map[*app]bool
}

// handoverScript returns the commands for the apps whose definitions are in dir. Explanations, and commands that
// must wait for something, are comments. It is empty if nothing was imported, and for an import from files, which
// cannot know the apps' parents.
func (im *importer) handoverScript(dir string, apps []*app) string {
	imported := appsWhere(apps, (*app).imported)
	if im.live == nil || len(imported) == 0 {
		return ""
	}
	h := &handover{importer: im, cluster: imported[0].cluster, affected: withAncestors(imported...)}
	h.retained = setOf(withAncestors(appsWhere(withDescendants(h.affected...), h.leavesObjects)...))
	h.held = setOf(withAncestors(appsWhere(imported, func(a *app) bool { return h.retained[a] })...))

	var lines []string
	section := func(title string, commands ...string) {
		if len(commands) > 0 {
			lines = append(append(lines, "# "+title), commands...)
		}
	}
	section("Secrets: create the Secrets that the definitions refer to.", h.secrets(imported)...)
	section("Pause: stop Argo CD and Flux from syncing or deleting the apps, parents first.", h.pauses()...)
	section("Protect: exclude objects that must stay from the pruning of the apps that deploy them.", h.protections(imported)...)
	section("To go back before the Remove step, restore each app's settings in this order. Save these lines.", h.goingBack()...)
	section("Commit: add the definitions to a GitSync's folder, and wait until every add-on is Synced:", deferred("fairlead addon list"))
	section("Remove: only then delete the old records. Any other way of deleting them can uninstall the software.",
		append(h.removals(), h.leftRunning(apps)...)...)
	section("Resume: these parents are retained. Push all the edits first, then run each line whole. Let a parent sync before you resume the next.", h.resumptions()...)
	section("Verify: the hand-over is complete when this succeeds. Run it again after resuming a parent.",
		shell(append([]string{"fairlead", "addon", "import", "--verify", "--" + FlagOut, dir}, im.ClusterFlags...)))
	return strings.Join(lines, "\n") + "\n"
}

// imports reports whether this hand-over imports a.
func (h *handover) imports(a *app) bool { return a.imported() && a.cluster == h.cluster }

// leavesObjects reports whether app a has objects of its own that this hand-over does not import. It is false for
// an app that has no problems and needs no add-on (a.skipped), such as one that only deploys other apps, unless
// one of those is missing from the saved objects.
func (h *handover) leavesObjects(a *app) bool {
	unsaved := func(o object) bool { return h.live.Cluster == nil && o.isApp() && !h.live.has(o.ref()) }
	if slices.ContainsFunc(a.contents, unsaved) {
		return true
	}
	return !h.imports(a) && (a.skipped == "" || len(a.problems) > 0 || a.kind == kindResourceSet && !h.live.onlyDeploysApps(a))
}

// pauses returns the commands that pause every imported app. They also pause the app's ancestors, because a
// running ancestor would revert the pause on its next sync.
func (h *handover) pauses() (commands []string) {
	done := map[*app]bool{}
	for _, a := range h.affected {
		done[a] = true
		if i := slices.IndexFunc(a.deployers, func(d *app) bool { return !done[d] }); i >= 0 {
			commands = append(commands, comment("%s and %s deploy each other. Repeat this step until every command reports no change.", a, a.deployers[i]))
		}
		if a.kind != kindRelease {
			commands = append(commands, h.patch(a, a.pause()))
		}
	}
	return commands
}

func (h *handover) goingBack() (lines []string) {
	for _, a := range slices.Backward(h.affected) {
		lines = append(lines, resumption(a, h.patch(a, a.resume()))...)
	}
	return lines
}

// removals returns the commands that delete the handed-over apps, parents first.
func (h *handover) removals() (commands []string) {
	for _, a := range h.affected {
		switch generator := h.retainedSet(a); {
		case h.retained[a]:
		case generator != nil:
			commands = append(commands, comment("Do not delete %s: %s would create it again, without the pause.", a, generator))
		case a.kind == kindHelmRelease && slices.ContainsFunc(withAncestors(a), func(d *app) bool { return h.retained[d] }):
			commands = append(commands,
				comment("%s stays, suspended: if a parent created it again, deleting it would uninstall the release. Its parents now skip it.", a),
				h.pin(a)+" && "+h.deleteRecords(a))
		default:
			commands = append(commands, h.removal(a))
		}
	}
	return commands
}

// retainedSet returns the retained ApplicationSet that generates a, or nil.
func (h *handover) retainedSet(a *app) *app {
	for _, d := range a.deployers {
		if d.kind == kindApplicationSet && h.retained[d] {
			return d
		}
	}
	return nil
}

// removal returns the command that deletes an app and retains its objects. It repeats the pause, so that it is
// safe even if that step was skipped or undone.
func (h *handover) removal(a *app) string {
	remove := h.patch(a, a.pause()) + " && " + h.kubectl(a.namespace, "delete", resources[a.kind], a.name)
	switch a.kind {
	case kindApplicationSet:
		return remove + " --cascade=orphan"
	case kindHelmRelease:
		return remove + " && " + h.deleteRecords(a)
	case kindRelease:
		return h.deleteRecords(a)
	case kindFluxInstance: // it also runs Flux's controllers, so only its Kustomization is taken away
		return h.patch(a, append(a.pause(), set(nil, "spec", "sync")))
	}
	return remove
}

func (h *handover) deleteRecords(a *app) string {
	return h.kubectl(a.release.namespace, "delete", "secret", "-l", "owner=helm,name="+a.release.name)
}

// leftRunning returns script comments for the apps that need no add-on and deploy no imported app. They tell the
// user that the app is left running, and how to remove it later.
func (h *handover) leftRunning(apps []*app) (lines []string) {
	affected := setOf(h.affected)
	for _, a := range apps {
		if a.selected && !affected[a] && a.kind != kindRelease && a.cluster == h.cluster && !slices.ContainsFunc(withDescendants(a), h.leavesObjects) {
			lines = append(lines,
				comment("%s is left running because it deploys no imported app. Once nothing needs it, this removes it and retains its objects:", a),
				deferred(h.removal(a)))
		}
	}
	return lines
}

func (o *Options) kubectl(namespace string, args ...string) string {
	words := append([]string{"kubectl"}, o.ClusterFlags...)
	if namespace != "" {
		words = append(words, "-n", namespace)
	}
	return shell(append(words, args...))
}

func shell(words []string) string {
	for i, word := range words {
		words[i] = text.ShellWord(word)
	}

	return strings.Join(words, " ")
}

// deferred comments out a command that must not run with the ones around it.
func deferred(command string) string { return "#    " + strings.ReplaceAll(command, "\n", "\n#    ") }

func comment(format string, args ...any) string { return "# " + oneLine(fmt.Sprintf(format, args...)) }

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
