package importer

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	argoSkipReconcile = "argocd.argoproj.io/skip-reconcile"
	// fluxManager is the field manager of all patches. Flux reverts changes that are made under kubectl's own.
	fluxManager = "--field-manager=flux-client-side-apply"
)

// setting is a field of an object, with a JSON value. Nil means that the field is absent.
type setting struct {
	path  []string
	value any
}

func set(value any, path ...string) setting { return setting{path, value} }

// pause returns the settings with which an app neither syncs nor, if it is deleted, deletes its objects. The
// hand-over sets them, going back restores them, and --verify checks them. Helm has no controller to pause.
func (a *app) pause() []setting {
	switch a.kind {
	case kindApplication:
		// Unless it skips the Application, Argo CD restores the finalizers that run a chart's delete hooks.
		return []setting{
			set("true", "metadata", annotations, argoSkipReconcile), set(nil, "metadata", "finalizers"), set(nil, "spec", "syncPolicy", "automated"),
		}
	case kindApplicationSet:
		// A set cannot be paused: it goes on creating, updating and deleting Applications. These settings only stop it
		// from undoing their pause. A RollingSync strategy would start syncs, and delete despite --cascade=orphan.
		ignored := map[string]any{"jsonPointers": []any{"/spec/syncPolicy", "/metadata/finalizers"}}
		return []setting{
			a.object.including(ignored, "spec", "ignoreApplicationDifferences"),
			a.object.including(argoSkipReconcile, "spec", "preservedFields", annotations),
			set(true, "spec", "syncPolicy", "preserveResourcesOnDeletion"), set(nil, "spec", "template", "metadata", "finalizers"),
			set(nil, "spec", "strategy"), set(nil, "metadata", "finalizers"),
		}
	case kindKustomization, kindHelmRelease:
		return []setting{set(true, "spec", "suspend")}
	case kindResourceSet, kindFluxInstance:
		return []setting{set("disabled", "metadata", annotations, groupFluxOperator+"/reconcile")}
	}
	return nil
}

// resume returns the settings that undo the app's pause: its values at the time of the import.
func (a *app) resume() []setting {
	settings := a.pause()
	for i, s := range settings {
		settings[i].value = a.object.valueAt(s.path...)
	}
	return settings
}

// unpaused returns the reason why the app is not paused, or "".
func (a *app) unpaused() string {
	if a.kind == kindRelease {
		return "Helm has its records"
	}
	var fields []string
	for _, s := range a.pause() {
		if !reflect.DeepEqual(a.object.valueAt(s.path...), s.value) {
			fields = append(fields, strings.Join(s.path, "."))
		}
	}
	if len(fields) == 0 {
		return ""
	}
	return "not paused in " + strings.Join(fields, ", ")
}

// including returns the setting that makes the list at path include an item.
func (o object) including(item any, path ...string) setting {
	list, _ := o.valueAt(path...).([]any)
	if !slices.ContainsFunc(list, func(other any) bool { return reflect.DeepEqual(other, item) }) {
		list = append(slices.Clone(list), item)
	}
	return set(list, path...)
}

func (o object) valueAt(path ...string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(o.Object, path...)
	return value
}

// patch returns the command that gives an app's object the settings.
func (o *Options) patch(a *app, settings []setting) string {
	patch := map[string]any{}
	for _, s := range settings {
		node, last := patch, len(s.path)-1
		for _, field := range s.path[:last] {
			if node[field] == nil {
				node[field] = map[string]any{}
			}
			node, _ = node[field].(map[string]any)
		}
		node[s.path[last]] = s.value
	}
	text, _ := json.Marshal(patch) // cannot fail: the values are literals or were decoded from JSON
	return o.kubectl(a.namespace, "patch", resources[a.kind], a.object.GetName(), "--type=merge", "-p", string(text), fluxManager)
}
