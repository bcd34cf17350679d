package importer

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// resources are fully qualified, because other operators also define these kinds.
var resources = map[string]string{
	kindApplication:    "applications." + groupArgo,
	kindApplicationSet: "applicationsets." + groupArgo,
	kindKustomization:  "kustomizations." + groupKustomize,
	kindHelmRelease:    "helmreleases." + groupHelm,
}

var plainWord = regexp.MustCompile(`^[-A-Za-z0-9_./=,:@+]+$`)

// handover builds the shell commands that move the imported apps of one cluster to Fairlead.
type handover struct {
	*options
	cluster string
	apps    []*app
	lines   []string
}

// script returns the commands, with every other line a comment. It is empty if nothing was imported.
func (h *handover) script() string {
	first := slices.IndexFunc(h.apps, (*app).imported)
	if first < 0 {
		return ""
	}
	h.cluster = h.apps[first].cluster
	h.addAncestors()
	step := 0
	section := func(title string, commands []string) {
		if len(commands) > 0 {
			step++
			h.lines = append(append(h.lines, fmt.Sprintf("# %d. %s", step, title)), commands...)
		}
	}
	section("Create the Secrets that the definitions refer to.", h.secrets())
	section("Pause Argo CD and Flux, parents first. This deletes nothing.", h.pauses())
	section("Commit the definitions to a GitSync's folder, and wait until every add-on is Synced:", []string{"#    fairlead addon list"})
	section("Only then remove the old records. Any other way of deleting them can uninstall the software.", h.removals())
	return strings.Join(h.lines, "\n") + "\n"
}

// addAncestors includes the parents of apps that deploy to another cluster than the parents do.
func (h *handover) addAncestors() {
	var all []*app
	for _, a := range h.apps {
		var line []*app
		for at := a; at != nil && !slices.Contains(all, at); at = at.parent {
			line = append(line, at)
		}
		slices.Reverse(line)
		all = append(all, line...)
	}
	h.apps = all
}

// moves reports whether this hand-over imports a.
func (h *handover) moves(a *app) bool { return a.imported() && a.cluster == h.cluster }

func (h *handover) secrets() (commands []string) {
	for _, a := range h.apps {
		if !h.moves(a) {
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

// pauses stops every imported app and its ancestors, which would otherwise undo the pause.
func (h *handover) pauses() (commands []string) {
	for _, a := range h.apps {
		if a.kind == kindRelease || !slices.ContainsFunc(a.tree(), h.moves) {
			continue
		}
		if bootstrap := (ref{kindKustomization, fluxSystem, fluxSystem}); h.hasUnseenParent(a, bootstrap) {
			commands = appendNew(commands, h.suspend(bootstrap))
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

// hasUnseenParent reports whether a is presumably deployed by Flux's bootstrap Kustomization,
// which is often not in the repository.
func (h *handover) hasUnseenParent(a *app, bootstrap ref) bool {
	return len(h.files) > 0 && a.parent == nil && a.kind == kindKustomization && a.namespace == fluxSystem &&
		!slices.ContainsFunc(h.apps, func(other *app) bool { return other.ref == bootstrap })
}

// ignoreSyncPolicy returns a patch that lets the set's Applications be paused one by one.
func ignoreSyncPolicy(set object) string {
	const field = "ignoreApplicationDifferences"
	rules, _, _ := unstructured.NestedSlice(set.Object, "spec", field)
	rules = append(rules, map[string][]string{"jsonPointers": {"/spec/syncPolicy"}})
	text, _ := json.Marshal(map[string]map[string][]any{"spec": {field: rules}}) // it was decoded from JSON
	return string(text)
}

// removals deletes the apps that are handed over, parents first. Each line disarms the deletion
// itself, so that it is safe even if the pause was skipped or undone.
func (h *handover) removals() (commands []string) {
	for _, a := range h.apps {
		switch {
		case !slices.ContainsFunc(a.tree(), h.moves):
		case a.parent != nil && a.parent.kind == kindApplicationSet && !h.handedOver(a.parent):
			commands = append(commands, comment("%s stays paused, because %s would create it again.", a, a.parent))
		case !h.handedOver(a):
			commands = append(commands, comment("%s is retained for what was not imported. Before it syncs again, remove the imported apps from its source.", a))
		default:
			commands = append(commands, h.removal(a))
		}
	}
	return commands
}

// handedOver reports whether nothing that a deploys still needs it.
func (h *handover) handedOver(a *app) bool {
	return !slices.ContainsFunc(a.tree(), func(a *app) bool { return !h.moves(a) && (a.skipped == "" || len(a.problems) > 0) })
}

func (h *handover) removal(a *app) string {
	remove := h.kubectl(a.namespace, "delete", resources[a.kind], a.name)
	records := h.kubectl(a.release.namespace, "delete", "secret", "-l", "owner=helm,name="+a.release.name)
	switch a.kind {
	case kindApplication: // the resources finalizer deletes the objects
		return h.patch(a.ref, `{"metadata":{"finalizers":null}}`) + " && " + remove
	case kindApplicationSet: // with deletionOrder: Reverse, the controller deletes even orphaned Applications
		return h.patch(a.ref, `{"metadata":{"finalizers":null},"spec":{"strategy":null}}`) + " && " + remove + " --cascade=orphan"
	case kindKustomization: // Flux neither prunes nor uninstalls for a suspended object
		return h.suspend(a.ref) + " && " + remove
	case kindHelmRelease:
		return h.suspend(a.ref) + " && " + remove + " && " + records
	}
	return records
}

// suspend uses the one field manager whose changes Flux does not revert.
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

// rerun returns the command line of this import, with one more flag.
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
