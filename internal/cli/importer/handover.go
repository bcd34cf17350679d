package importer

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// resources maps app kinds to kubectl resource names. The names are fully qualified, because other operators
// define kinds with the same names.
var resources = map[string]string{
	kindApplication:    "applications." + groupArgo,
	kindApplicationSet: "applicationsets." + groupArgo,
	kindKustomization:  "kustomizations." + groupKustomize,
	kindHelmRelease:    "helmreleases." + groupHelm,
}

// bootstrap is the Kustomization that flux bootstrap creates.
var bootstrap = ref{kindKustomization, fluxSystem, fluxSystem}

var plainWord = regexp.MustCompile(`^[-A-Za-z0-9_./=,:@+]+$`)

// handover builds the shell commands that move the imported apps of one cluster to Fairlead. An app is a unit that
// Argo CD, Flux or Helm deploys, such as an Application or a Helm release.
type handover struct {
	*options
	cluster string
	apps    []*app
	lines   []string
}

// script returns the commands as a shell script, in which all explanations are comments. It is empty if nothing
// was imported.
func (h *handover) script() string {
	first := slices.IndexFunc(h.apps, (*app).imported)
	if first < 0 {
		return ""
	}
	h.cluster = h.apps[first].cluster
	h.apps = withAncestors(h.apps) // add the parent apps, which may belong to another cluster
	section := func(title string, commands []string) {
		if len(commands) > 0 {
			h.lines = append(append(h.lines, "# "+title), commands...)
		}
	}
	section("Secrets: create the Secrets that the definitions refer to.", h.secrets())
	section("Pause: stop Argo CD and Flux from syncing, parents first. This deletes nothing.", h.pauses())
	section("Commit: add the definitions to a GitSync's folder, and wait until every add-on is Synced:", []string{"#    fairlead addon list"})
	section("Remove: only then delete the old records. Any other way of deleting them can uninstall the software.", h.removals())
	return strings.Join(h.lines, "\n") + "\n"
}

// imports reports whether this hand-over imports a.
func (h *handover) imports(a *app) bool { return a.imported() && a.cluster == h.cluster }

// affects reports whether app a is imported, or directly or indirectly deploys an imported app.
func (h *handover) affects(a *app) bool { return slices.ContainsFunc(a.reachable(), h.imports) }

func (h *handover) secrets() (commands []string) {
	for _, a := range h.apps {
		if !h.imports(a) {
			continue
		}
		if slices.ContainsFunc(a.addons, func(d *addon) bool { return len(d.private) > 0 }) {
			commands = appendNew(commands, h.rerun("--"+flagPrintSecrets)+" | "+h.kubectl("", "apply", "--server-side", "-f", "-"))
		}
		for _, secret := range a.credentials {
			rename := fmt.Sprintf(`[{"op":"replace","path":"/metadata","value":{"name":%q}}]`, credentialsName(secret))
			commands = appendNew(commands,
				h.kubectl(secret.namespace, "patch", "secret", secret.name, "--dry-run=client", "-o", "json", "--type=json", "-p", rename)+
					" | "+h.kubectl(h.systemNamespace, "create", "-f", "-"))
		}
	}
	return commands
}

// credentialsName is the name of a Secret's copy in Fairlead's namespace.
func credentialsName(secret ref) string { return secret.namespace + "-" + secret.name }

// pauses returns the commands that pause every imported app. They also pause the app's ancestors, because a
// running ancestor would revert the pause on its next sync.
func (h *handover) pauses() (commands []string) {
	if slices.ContainsFunc(h.apps, func(a *app) bool { return a.kind == kindApplication && h.affects(a) }) {
		commands = append(commands, comment("Pausing an Application discards its syncPolicy.automated (prune, selfHeal). To be able to go back, save it first."))
	}
	if slices.ContainsFunc(h.apps, h.hasUnseenParent) {
		commands = append(commands, h.suspend(bootstrap))
	}
	for i, a := range h.apps {
		if a.kind == kindRelease || !h.affects(a) {
			continue
		}
		if j := slices.IndexFunc(a.deployers, func(d *app) bool { return slices.Contains(h.apps[i:], d) }); j >= 0 {
			commands = append(commands, comment("%s and %s deploy each other. Repeat this step until every command reports no change.", a, a.deployers[j]))
		}
		switch a.kind {
		case kindApplication:
			commands = append(commands, h.patch(a.ref, `{"spec":{"syncPolicy":{"automated":null}}}`))
		case kindApplicationSet:
			commands = append(commands, h.patch(a.ref, ignoreSyncPolicy(a.object)))
		default:
			commands = append(commands, h.suspend(a.ref))
		}
	}
	return commands
}

// hasUnseenParent reports whether app a is part of this hand-over and is presumably deployed by Flux's bootstrap
// Kustomization, although the import did not find that Kustomization. This happens when the import reads files
// (--filename) instead of the cluster, because the bootstrap Kustomization is often not in the repository.
func (h *handover) hasUnseenParent(a *app) bool {
	return len(h.files) > 0 && a.parent == nil && a.kind == kindKustomization && a.namespace == fluxSystem && h.affects(a) &&
		!slices.ContainsFunc(h.apps, func(other *app) bool { return other.ref == bootstrap })
}

// ignoreSyncPolicy returns a patch that stops an ApplicationSet from reverting changes to the syncPolicy of its
// Applications, so that they can be paused one by one.
func ignoreSyncPolicy(set object) string {
	const field = "ignoreApplicationDifferences"
	rules, _, _ := unstructured.NestedSlice(set.Object, "spec", field)
	rules = append(rules, map[string][]string{"jsonPointers": {"/spec/syncPolicy"}})
	text, _ := json.Marshal(map[string]map[string][]any{"spec": {field: rules}}) // cannot fail: the rules were decoded from JSON
	return string(text)
}

// removals returns the commands that delete the handed-over apps, parents first. Each command disables
// cascading deletion itself, so that it is safe even if the pause was skipped or undone.
func (h *handover) removals() (commands []string) {
	if slices.ContainsFunc(h.apps, h.hasUnseenParent) {
		commands = append(commands, retained(bootstrap, "it is not in the files and may deploy more, such as Flux itself"))
	}
	for _, a := range h.apps {
		switch {
		case !h.affects(a):
			commands = append(commands, h.leftRunning(a)...)
		case a.parent != nil && a.parent.kind == kindApplicationSet && !h.handedOver(a.parent):
			commands = append(commands, comment("%s stays paused, because %s would create it again.", a, a.parent))
		case slices.ContainsFunc(a.reachable()[1:], h.leavesObjects):
			commands = append(commands, retained(a.ref, "it also deploys apps that were not imported"))
		case h.leavesObjects(a):
			commands = append(commands, retained(a.ref, "its own objects were not imported"))
		default:
			commands = append(commands, h.removal(a))
		}
	}
	return commands
}

func retained(r ref, reason string) string {
	return comment("%s is retained because %s. It stays paused, or it would recreate the imported apps: remove them from its source before you resume it.", r, reason)
}

// leftRunning returns script comments for an app that needs no add-on and deploys no imported app. They tell the
// user that the app is left running, and how to remove it later.
func (h *handover) leftRunning(a *app) []string {
	if !a.selected || a.undeployed || a.kind == kindRelease || a.cluster != h.cluster || h.leavesObjects(a) {
		return nil
	}
	return []string{
		comment("%s is left running because it deploys no imported app. Once nothing needs it, this removes it and retains its objects:", a),
		"#    " + oneLine(h.removal(a)),
	}
}

// handedOver reports whether app a can be deleted: neither it nor any app below it has objects that the
// hand-over leaves behind.
func (h *handover) handedOver(a *app) bool {
	return !slices.ContainsFunc(a.reachable(), h.leavesObjects)
}

// leavesObjects reports whether app a has objects of its own that this hand-over does not import. It is false for
// an app that has no problems and needs no add-on (a.skipped), such as one that only deploys other apps.
func (h *handover) leavesObjects(a *app) bool {
	return !h.imports(a) && (a.skipped == "" || len(a.problems) > 0)
}

func (h *handover) removal(a *app) string {
	remove := h.kubectl(a.namespace, "delete", resources[a.kind], a.name)
	records := h.kubectl(a.release.namespace, "delete", "secret", "-l", "owner=helm,name="+a.release.name)
	switch a.kind {
	case kindApplication: // remove the resources finalizer, which would delete the app's objects
		return h.patch(a.ref, `{"metadata":{"finalizers":null}}`) + " && " + remove
	case kindApplicationSet:
		// Clear the strategy too. With deletionOrder: Reverse, the controller would delete the Applications
		// despite --cascade=orphan.
		return h.patch(a.ref, `{"metadata":{"finalizers":null},"spec":{"strategy":null}}`) + " && " + remove + " --cascade=orphan"
	case kindKustomization: // suspend first, so that Flux does not delete what the object deployed
		return h.suspend(a.ref) + " && " + remove
	case kindHelmRelease:
		return h.suspend(a.ref) + " && " + remove + " && " + records
	}
	return records
}

// suspend returns the command that suspends a Flux object. It sets the field manager, because Flux reverts
// changes that are made under kubectl's default one.
func (h *handover) suspend(r ref) string {
	return h.patch(r, `{"spec":{"suspend":true}}`) + " --field-manager=flux-client-side-apply"
}

func (h *handover) patch(r ref, patch string) string {
	return h.kubectl(r.namespace, "patch", resources[r.kind], r.name, "--type=merge", "-p", patch)
}

func (h *handover) kubectl(namespace string, args ...string) string {
	words := []string{"kubectl"}
	if h.kubeconfig != "" {
		words = append(words, "--kubeconfig", h.kubeconfig)
	}
	if namespace != "" {
		words = append(words, "-n", namespace)
	}
	return shell(append(words, args...))
}

// rerun returns the command line that repeats this import against the cluster, with one more flag.
func (h *handover) rerun(flag string) string {
	return shell(append([]string{"fairlead", "addon", "import", flag}, h.arguments...))
}

func shell(words []string) string {
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

func comment(format string, args ...any) string { return "# " + oneLine(fmt.Sprintf(format, args...)) }

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
