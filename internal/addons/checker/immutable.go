package checker

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
)

// This file predicts which updates the API server will refuse. Where that depends on the cluster, it does not warn.

const claimKind = "PersistentVolumeClaim"

// immutableFields lists by kind the well-known fields that Kubernetes' pkg/apis/*/validation refuses to update.
var immutableFields = map[string]string{
	"Deployment.apps":  "spec.selector",
	"DaemonSet.apps":   "spec.selector",
	"ReplicaSet.apps":  "spec.selector",
	"StatefulSet.apps": "spec.selector spec.serviceName spec.podManagementPolicy spec.volumeClaimTemplates",
	"Job.batch":        "spec.template spec.completionMode",
	"Service":          "spec.clusterIP",
	claimKind:          "spec.storageClassName spec.volumeName spec.accessModes spec.volumeMode spec.selector",
	"ConfigMap":        "immutable data binaryData",
	"Secret":           "immutable data type",

	"RoleBinding.rbac.authorization.k8s.io":        "roleRef",
	"ClusterRoleBinding.rbac.authorization.k8s.io": "roleRef",
	"StorageClass.storage.k8s.io":                  "provisioner parameters reclaimPolicy volumeBindingMode",
	"PriorityClass.scheduling.k8s.io":              "value preemptionPolicy",
	"IngressClass.networking.k8s.io":               "spec.controller",
}

// defaults lists by name the values that the API server may give an omitted field, in or below an immutable one.
var defaults = map[string][]string{
	"podManagementPolicy": {"OrderedReady"}, "completionMode": {"NonIndexed"}, "type": {"Opaque"}, "apiGroup": {"rbac.authorization.k8s.io"},
	"reclaimPolicy": {"Delete"}, "volumeBindingMode": {"Immediate"}, "preemptionPolicy": {"PreemptLowerPriority"},

	// Claims and their templates.
	"apiVersion": {"v1"}, "kind": {claimKind}, "volumeMode": {"Filesystem"}, "phase": {"Pending"},

	// Pod templates.
	"dnsPolicy": {"ClusterFirst"}, "schedulerName": {"default-scheduler"}, "terminationGracePeriodSeconds": {"30"},
	"imagePullPolicy": {"Always", "IfNotPresent"}, "protocol": {"TCP"}, "defaultMode": {"420"}, "expirationSeconds": {"3600"},
	"terminationMessagePath": {"/dev/termination-log"}, "terminationMessagePolicy": {"File"},
	"timeoutSeconds": {"1"}, "periodSeconds": {"10"}, "successThreshold": {"1"}, "failureThreshold": {"3"}, "scheme": {"HTTP"}, "path": {"/"},
}

var (
	// hidden matches a value that is masked or random, also after it was encoded as a Secret's data.
	hidden = regexp.MustCompile(strings.Join([]string{
		mask.Masked, regexp.QuoteMeta(base64.StdEncoding.EncodeToString([]byte(mask.Masked))),
		random, regexp.QuoteMeta(base64.StdEncoding.EncodeToString([]byte(random))),
	}, "|"))
	quantityPointer = regexp.MustCompile(`/(resources/(requests|limits)/[^/]+|emptyDir/sizeLimit)$`)
	pointerEscapes  = strings.NewReplacer("~", "~0", "/", "~1")
)

// warnImmutable warns of each object whose update would block the sync. It names fields, never their values.
// `before` and `after` must have their random values hidden.
func (a *addon) warnImmutable(before, after objects) {
	for _, o := range a.output.Set.Objects {
		if changed := a.immutableChanges(o, before, after); len(changed) > 0 && !a.replaces(o) {
			a.warn("%s: a change to immutable %s will block the sync; %s", a.idOf(o), strings.Join(changed, ", "), immutableRemedy(o))
		}
	}
}

// immutableChanges returns the immutable fields of o that certainly differ between two renders.
func (a *addon) immutableChanges(o manifest.Object, before, after objects) []string {
	id := a.idOf(o)

	old := manifest.Object{Unstructured: &unstructured.Unstructured{Object: before[id.String()]}}
	if old.Object == nil || isHook(old) || !isUpdated(o) {
		return nil
	}

	was := stored(old.Object)
	now := stored(after[id.String()])

	return slices.DeleteFunc(strings.Fields(immutableFields[id.GroupKind.String()]), func(field string) bool {
		pointer := "/" + strings.ReplaceAll(field, ".", "/")
		return mayChange(field, was, now) || !differs(pointer, valueAt(was, field), valueAt(now, field), a.ignoredPointers(o))
	})
}

// replaces reports whether a sync may delete and recreate o to change an immutable field.
func (a *addon) replaces(o manifest.Object) bool {
	return a.Definition.Spec.ReplacePolicy == addons.ReplaceOnApproval && o.GetKind() != claimKind
}

// replacesOnlyForcedJobs reports whether each object with a changed immutable field is a Job that is replaced without an
// approval once it has finished.
func (a *addon) replacesOnlyForcedJobs(before, after objects) bool {
	return !slices.ContainsFunc(a.output.Set.Objects, func(o manifest.Object) bool {
		return !manifest.IsForcedJob(o) && len(a.immutableChanges(o, before, after)) > 0
	})
}

func immutableRemedy(o manifest.Object) string {
	if o.GetKind() == claimKind {
		return "revert it, because a " + claimKind + " is never replaced"
	}

	return "revert it, or set replacePolicy: OnApproval" + plan.HookRemedy(o.ID())
}

// isUpdated reports whether a sync updates o in place. Flux's settings, as annotations or labels, can prevent that.
func isUpdated(o manifest.Object) bool {
	has := func(setting, value string) bool {
		key := "kustomize.toolkit.fluxcd.io/" + setting
		return strings.EqualFold(cmp.Or(o.GetAnnotations()[key], o.GetLabels()[key]), value)
	}

	return !isHook(o) && !has("ssa", "IfNotPresent") && !has("ssa", "Ignore") && !has("reconcile", "disabled")
}

// stored returns a copy of an object, with a Secret's stringData moved to its data.
func stored(object map[string]any) map[string]any {
	object = runtime.DeepCopyJSON(object)
	manifest.FoldStringData(object)
	return object
}

// mayChange reports whether two versions of an object may be an exception to an entry of immutableFields.
func mayChange(field string, was, now map[string]any) bool {
	switch field {
	case "immutable", "data", "binaryData":
		return was["immutable"] != true
	case "spec.template", "spec.completionMode":
		// A Job with a TTL may no longer exist, and much of a suspended Job's template can change.
		return valueAt(was, "spec.ttlSecondsAfterFinished") != nil || valueAt(was, "spec.suspend") == true
	case "spec.storageClassName", "spec.volumeName":
		// The new value may be the one that the cluster assigned.
		return isZero(valueAt(was, field))
	case "spec.clusterIP":
		// An omitted address is retained, and an ExternalName has none.
		mayBeAssigned := isZero(valueAt(was, field)) && valueAt(now, field) != "None"
		return mayBeAssigned || isZero(valueAt(now, field)) || valueAt(was, "spec.type") == "ExternalName"
	}

	return false
}

// ignoredPointers returns the fields of o that ignoreDifferences leaves at their live values.
func (a *addon) ignoredPointers(o manifest.Object) (pointers []string) {
	o.Unstructured = o.DeepCopy()
	o.SetNamespace(a.idOf(o).Namespace)

	for _, rule := range a.Definition.Spec.IgnoreDifferences {
		if len(plan.UnmatchedRules([]addons.IgnoredDifference{rule}, []manifest.Object{o})) == 0 {
			pointers = append(pointers, rule.JSONPointers...)
		}
	}

	return pointers
}

// differs reports whether the API server would certainly store different values at a JSON pointer.
func differs(pointer string, was, now any, ignored []string) bool {
	if slices.ContainsFunc(ignored, func(p string) bool { return covers(p, pointer) }) {
		return false
	}

	old := children(was)
	current := children(now)
	keys := maps.Clone(old)
	maps.Copy(keys, current)

	for key := range keys {
		if differs(pointer+"/"+pointerEscapes.Replace(key), old[key], current[key], ignored) {
			return true
		}
	}

	return len(keys) == 0 && !mayBeEqual(pointer, was, now)
}

// covers reports whether an ignoreDifferences rule's pointer names a field or a parent of it. * matches any index or key.
func covers(rule, pointer string) bool {
	want := strings.Split(rule, "/")
	have := strings.Split(pointer, "/")

	return len(want) <= len(have) && slices.EqualFunc(want, have[:len(want)], func(want, have string) bool { return want == have || want == "*" })
}

// children returns the entries of a map or a list, by key or index.
func children(value any) map[string]any {
	entries := map[string]any{}
	switch node := value.(type) {
	case map[string]any:
		maps.Copy(entries, node)
	case []any:
		for i, item := range node {
			entries[strconv.Itoa(i)] = item
		}
	}

	return entries
}

// mayBeEqual compares two values without children, and allows for masks, defaults and units.
func mayBeEqual(pointer string, was, now any) bool {
	isDefault := func(value any) bool {
		return isZero(value) || slices.Contains(defaults[path.Base(pointer)], fmt.Sprint(value))
	}
	switch {
	case hidden.MatchString(fmt.Sprint(was, now)):
		return true
	case isZero(was), isZero(now):
		return isDefault(was) && isDefault(now)
	case quantityPointer.MatchString(pointer):
		// An invalid quantity counts as zero. The API server refuses it in any case.
		old, _ := resource.ParseQuantity(fmt.Sprint(was))
		current, _ := resource.ParseQuantity(fmt.Sprint(now))
		return old.Equal(current)
	}

	return fmt.Sprint(was) == fmt.Sprint(now)
}

// isZero reports whether a value is omitted, or is one that most fields treat as omitted.
func isZero(value any) bool {
	return slices.Contains([]string{"<nil>", "", "0", "false", "[]", "map[]"}, fmt.Sprint(value))
}

func valueAt(object map[string]any, field string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(object, strings.Split(field, ".")...)
	return value
}
