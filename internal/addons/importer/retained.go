package importer

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	// Flux and its operator take over the fields of managers whose names start with kubectl or flux.
	handoverManager = "--field-manager=hand-over"
	// fluxIgnore set to "disabled" stops a Kustomization from updating or pruning a live object.
	fluxIgnore = groupKustomize + "/reconcile"
)

// keepAnnotations maps each kind of app to the annotation that stops it from pruning a live object.
var keepAnnotations = map[string]string{
	kindApplication:   "argocd.argoproj.io/sync-options=Prune=false,Delete=false",
	kindKustomization: groupKustomize + "/prune=disabled",
	kindHelmRelease:   "helm.sh/resource-policy=keep",
	kindRelease:       "helm.sh/resource-policy=keep",
	kindResourceSet:   groupFluxOperator + "/prune=disabled",
	kindFluxInstance:  groupFluxOperator + "/prune=disabled",
}

// protectObjects has the app's add-ons protect their objects from the old tool, in case it creates the app again.
func (a *app) protectObjects() {
	for _, d := range a.addons {
		switch {
		case a.kind == kindApplication:
			d.Spec.ProtectFrom = addons.ToolArgoCD
		case a.kind == kindKustomization, a.isMerged():
			d.Spec.ProtectFrom = addons.ToolFlux
		}
	}
}

// protections returns the commands that annotate the objects that must survive when the user takes the imported
// apps out of git. An app's folder often holds its Namespace, Secrets and claims too, and those belong to the parent.
func (h *handover) protections(imported []*app) (commands []string) {
	// Any cluster-scoped object may belong to an app. A Flux app also reads Secrets in its own namespace.
	targets, homes := map[string]bool{"": true}, map[string]bool{}
	for _, a := range imported {
		if a.release.name != "" { // an adoption would prune the objects that Helm's release has and the add-on omits
			commands = append(commands, h.protect(a, h.live.replaces)...)
		}
		homes[a.namespace] = homes[a.namespace] || a.kind != kindApplication
		for _, d := range a.addons {
			targets[d.Spec.Namespace] = true
		}
		for _, o := range a.contents {
			targets[o.GetNamespace()] = true
		}
	}
	if h.cluster != "" { // the parents' objects are in this cluster, and the apps' are not
		return commands
	}
	return slices.Concat(commands, h.protectInParents(targets, homes), h.protectNamespaces(targets))
}

// protectInParents protects the objects of retained parents that are in the namespaces that the imported apps deploy
// to (targets) or read from (homes).
func (h *handover) protectInParents(targets, homes map[string]bool) (commands []string) {
	for _, a := range appsWhere(h.affected, func(a *app) bool { return h.retained[a] && !h.imports(a) && a.kind != kindFluxInstance }) {
		commands = append(commands, h.protect(a, func(o object) bool {
			read := homes[o.GetNamespace()] && slices.Contains([]string{kindSecret, kindConfigMap, "ServiceAccount"}, o.GetKind())
			return (read || targets[o.GetNamespace()]) && o.GetKind() != kindNamespace && !h.live.replaces(o)
		})...)
	}
	return commands
}

// protectNamespaces protects Namespaces from every app that deploys them and is not imported, parent or not.
func (h *handover) protectNamespaces(names map[string]bool) (commands []string) {
	for _, name := range slices.Sorted(maps.Keys(names)) {
		for _, a := range h.live.listedBy[ref{kindNamespace, "", name}] {
			if !h.imports(a) {
				commands = append(commands, h.keep(a, "", "namespace/"+name))
			}
		}
	}
	return commands
}

// protect returns the commands that annotate some of an app's objects, one command for each namespace.
func (h *handover) protect(a *app, matches func(object) bool) (commands []string) {
	byNamespace := map[string][]string{}
	for _, o := range a.contents {
		if matches(o) {
			resource := strings.ToLower(o.GroupVersionKind().GroupKind().String())
			byNamespace[o.GetNamespace()] = append(byNamespace[o.GetNamespace()], resource+"/"+o.GetName())
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) {
		commands = append(commands, h.keep(a, namespace, byNamespace[namespace]...))
	}
	return commands
}

func (o *Options) keep(a *app, namespace string, objects ...string) string {
	return o.kubectl(namespace, slices.Concat([]string{"annotate", "--overwrite", handoverManager}, objects, []string{keepAnnotations[a.kind]})...)
}

// pin returns the command that leaves a suspended HelmRelease in place of a handed-over one. Helm's uninstall ignores
// the annotations of live objects, so nothing else can protect them from a HelmRelease that a parent creates again.
// The fields are applied under a manager of their own, because the Flux Operator would take over those of the pause.
func (o *Options) pin(a *app) string {
	pins := map[string]string{fluxIgnore: "disabled"}
	for _, parent := range a.deployers {
		key, value, _ := strings.Cut(keepAnnotations[parent.kind], "=")
		pins[key] = value
		if parent.kind == kindApplication {
			pins["argocd.argoproj.io/compare-options"] = "IgnoreExtraneous"
		}
	}
	pinned := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"suspend": true}}}
	pinned.SetGroupVersionKind(a.object.GroupVersionKind())
	pinned.SetName(a.name)
	pinned.SetAnnotations(pins)
	text, _ := json.Marshal(pinned.Object) // cannot fail: the values are literals
	return shell([]string{"echo", string(text)}) + " | " + o.kubectl(a.namespace, "apply", "--server-side", "--force-conflicts", handoverManager, "-f", "-")
}

// pinned reports whether a is a HelmRelease that the command of options.pin has changed.
func (a *app) pinned() bool {
	return a.kind == kindHelmRelease && a.object.GetAnnotations()[fluxIgnore] == "disabled"
}

// resumptions explains what to remove from the source of each retained parent, and how to resume it afterwards.
func (h *handover) resumptions() (lines []string) {
	affected := setOf(h.affected)
	removed := func(a *app) bool { return affected[a] && !h.retained[a] }
	for _, a := range h.affected {
		switch gone := appsWhere(a.deploys, removed); {
		case h.held[a]:
			lines = append(lines, comment("%s deploys both imported objects and apps that were not imported. "+
				"Do not sync, upgrade or resume it; import those apps too.", a))
		case h.retained[a]:
			lines = append(append(lines, resumeAdvice(a, gone)), resumption(a, h.resumeCommand(a, gone))...)
		case a.kind == kindFluxInstance:
			lines = append(append(lines, comment("%s runs Flux's controllers. Resume it:", a)), resumption(a, h.patch(a, a.resume()))...)
		}
	}
	return append(h.dependents(removed), lines...)
}

// resumption returns a command that restores an app's settings, commented out.
func resumption(a *app, command string) []string {
	switch {
	case a.kind == kindRelease:
		return nil
	case a.unpaused() == "":
		return []string{comment("%s was paused before this import. If a hand-over paused it, use the command that the earlier report printed.", a)}
	}
	return []string{deferred(command)}
}

func resumeAdvice(a *app, removed []*app) string {
	var names []string
	for _, child := range removed {
		if child.kind == kindFluxInstance {
			names = append(names, "spec.sync of "+child.String())
		} else {
			names = append(names, child.String())
		}
	}
	list := strings.Join(names, ", ")
	switch {
	case list == "":
		return comment("%s needs no change. Resume it:", a)
	case a.kind == kindApplicationSet:
		return comment("%s is still running. Exclude only these from its generators, and retain their folders: %s. Then restore its settings:", a, list)
	case a.kind == kindRelease:
		return comment("%s would create these again: %s. Remove only them from its values or chart, and run helm upgrade. Everything else must stay.", a, list)
	}
	return comment("%s would create these again: %s. Remove only their manifests from its source. "+
		"Everything else must stay: the objects of the Protect step, and the folders that the definitions name. Then resume it:", a, list)
}

// dependents names the remaining Flux apps that would wait forever for a deleted one.
func (h *handover) dependents(removed func(*app) bool) (lines []string) {
	for _, a := range h.live.apps {
		for _, needed := range a.dependsOn {
			if !removed(a) && removed(h.live.byRef[needed]) {
				lines = append(lines, comment("%s waits for %s: remove that from its dependsOn.", a, needed))
			}
		}
	}
	return lines
}
