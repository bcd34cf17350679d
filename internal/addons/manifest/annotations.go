package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file, with annotations_*.go, interprets the Helm, Argo CD and Flux annotations that control how an object is
// applied and deleted.

const (
	argo        = "argocd.argoproj.io/"
	argoHook    = argo + "hook"
	argoOptions = argo + "sync-options"
	argoWave    = argo + "sync-wave"
	argoPolicy  = argo + "hook-delete-policy"
	argoForce   = "Force=true"
	argoReplace = "Replace=true"
	skipDryRun  = "SkipDryRunOnMissingResource=true"

	flux          = "kustomize.toolkit.fluxcd.io/"
	fluxPrune     = flux + "prune"
	fluxReconcile = flux + "reconcile"
	fluxSSA       = flux + "ssa"
	fluxForce     = flux + "force"

	helmHook = "helm.sh/hook"
	helmKeep = "helm.sh/resource-policy"

	jobKind = "Job.batch"
)

// gitOpsKey matches the keys of the annotations that control Argo CD, Flux or Flux 1.
var gitOpsKey = regexp.MustCompile(`^((argocd\.argoproj\.io|(kustomize\.toolkit\.)?fluxcd\.io|flux\.weave\.works)/|helm\.toolkit\.fluxcd\.io/driftDetection$)`)

// supported lists the Argo CD and Flux annotations that need no warning, with their accepted
// values. Nil accepts any value.
var supported = map[string][]string{
	argoHook:                 {"PreSync", "Sync", "PostSync", "PreDelete", "PostDelete", "Skip"},
	argoPolicy:               {"BeforeHookCreation", "HookSucceeded", "HookFailed"},
	argoOptions:              {"Prune=false", "Delete=false", "ServerSideApply=true", skipDryRun},
	argo + "tracking-id":     nil,
	argo + "installation-id": nil,
	argo + "instance":        nil,
	fluxPrune:                nil,
	fluxReconcile:            nil,
	fluxSSA:                  {"Merge", "IfNotPresent", "Ignore"},
	flux + "substitute":      {"disabled"},
	flux + "name":            nil,
	flux + "namespace":       nil,
}

// RetainedBy returns a description of the annotation that protects o from deletion, such as "helm.sh/resource-policy
// is keep", or "" if there is none. `uninstall` is true if the deletion is part of an uninstall, and false if it
// is a prune. A Protection does not count, because it is meant for another tool.
func RetainedBy(o metav1.Object, uninstall bool) string {
	option := "Prune"
	if uninstall {
		option = "Delete"
	}
	for _, rule := range [][2]string{
		{helmKeep, "keep"}, {argoOptions, option + "=false"}, {argoOptions, option + "=confirm"},
		{fluxPrune, "disabled"}, {fluxReconcile, "disabled"}, {fluxSSA, "Ignore"},
	} {
		if has(o, rule[0], rule[1]) && rule[0] != ProtectionKey(o.GetAnnotations()) {
			return rule[0] + " is " + rule[1]
		}
	}
	return ""
}

// CanRetain reports whether RetainedBy reads the annotation or label with this key.
func CanRetain(key string) bool {
	return slices.Contains([]string{helmKeep, argoOptions, fluxPrune, fluxReconcile, fluxSSA}, key)
}

// IsPaused reports whether Flux's annotations exclude o from being applied.
func IsPaused(o metav1.Object) bool {
	return has(o, fluxReconcile, "disabled") || has(o, fluxSSA, "Ignore")
}

// IsForcedJob reports whether o is a Job that Flux or Argo CD would delete and recreate when its manifest changes.
func IsForcedJob(o Object) bool {
	byArgo := has(o, argoOptions, argoForce) && has(o, argoOptions, argoReplace)

	return o.ID().GroupKind.String() == jobKind && (byArgo || has(o, fluxForce, "enabled"))
}

// SkipDryRun is the annotation that SkipsDryRun reads, with its value.
const SkipDryRun = argoOptions + ": " + skipDryRun

// SkipsDryRun reports whether o may be planned although its kind is not served.
func SkipsDryRun(o metav1.Object) bool { return has(o, argoOptions, skipDryRun) }

// SplitHooks separates the manifests of a folder into regular objects, hooks, and skipped objects, which must be
// neither applied nor pruned. Each hook is also listed in Skipped, so that its live object is not pruned.
func SplitHooks(objects []Object) Set {
	var set Set
	for _, o := range objects {
		h, isHook := hookOf(o)
		switch {
		case IsPaused(o), has(o, argoHook, "Skip"), isHook && len(h.Events) == 0:
			set.Skipped = append(set.Skipped, o.ID())
		case isHook:
			set.Hooks, set.Skipped = append(set.Hooks, h), append(set.Skipped, o.ID())
		default:
			o.Shared = o.Shared || has(o, fluxSSA, "IfNotPresent")
			set.Objects = append(set.Objects, o)
		}
	}
	SortHooks(set.Hooks)
	return set
}

// UnsupportedAnnotations names each Argo CD or Flux annotation in objects that Fairlead does not implement.
func UnsupportedAnnotations(objects []Object) []string {
	var out []string
	seen := map[string]bool{}
	for _, o := range objects {
		for _, name := range unsupported(o) {
			if !seen[name] {
				seen[name] = true
				out = append(out, fmt.Sprintf("annotation %s is not supported (first on %s)", name, o.ID()))
			}
		}
	}
	return out
}

// IsDeleteHook reports whether o is a delete hook by Argo CD's annotation alone. It is then a hook in a chart too.
func IsDeleteHook(o metav1.Object) bool {
	return (has(o, argoHook, "PreDelete") || has(o, argoHook, "PostDelete")) && len(annotationValues(o, helmHook)) == 0
}

// IsArgoHook reports whether Argo CD's hook annotation on o means the same in a chart as in a folder. That holds for a
// delete hook, and for a Job or Pod without Helm's annotation.
func IsArgoHook(o Object) bool {
	runs := slices.Contains([]string{jobKind, "Pod"}, o.ID().GroupKind.String())
	onlyArgo := len(annotationValues(o, argoHook)) > 0 && len(annotationValues(o, helmHook)) == 0

	return IsDeleteHook(o) || (runs && onlyArgo)
}

// PrecedesHooks reports whether o, a regular object of s, must be applied before the pre hooks. In a chart, the
// ServiceAccount or ConfigMap of a PreSync Job remains a regular object although it has the same annotation.
func (s Set) PrecedesHooks(o Object) bool {
	isPreSync := func(h Hook) bool { return IsArgoHook(h.Object) && has(h, argoHook, "PreSync") }

	return has(o, argoHook, "PreSync") && slices.ContainsFunc(s.Hooks, isPreSync)
}

// WarnOfHookInChart gives o, an object of a chart, a warning if and only if its Argo CD hook annotation is ignored. A
// chart's stored output may have that warning for an annotation that now takes effect.
func WarnOfHookInChart(o Object) Object {
	const warning = "annotation " + argoHook + " is ignored in a chart (use " + helmHook + ")"

	o.Warning = strings.TrimSuffix(strings.TrimSuffix(o.Warning, warning), ", ")
	if len(annotationValues(o, argoHook)) > 0 && !IsArgoHook(o) {
		o.Warning = strings.TrimPrefix(o.Warning+", "+warning, ", ")
	}

	return o
}

func unsupported(o Object) []string {
	var out []string
	h, isHook := hookOf(o)
	// `ordered` is true if Fairlead honors Argo CD's sync-wave annotation on o. It does so only on hooks, where
	// the wave becomes h.Weight. A negative wave on a Sync hook is not honored: it asks to run the hook before the
	// regular objects are applied, but Fairlead always runs Sync hooks afterwards.
	ordered := isHook && (h.Weight >= 0 || !has(o, argoHook, "Sync"))
	keys := slices.Collect(maps.Keys(o.GetAnnotations()))
	if has(o, fluxForce, "enabled") { // Flux also accepts this setting as a label
		keys = append(keys, fluxForce)
	}
	slices.Sort(keys)
	for _, key := range keys {
		accepted, known := supported[key]
		if key == argoOptions && IsForcedJob(o) {
			accepted = slices.Concat(accepted, []string{argoForce, argoReplace})
		}

		switch {
		case !gitOpsKey.MatchString(key), key == argoWave && ordered, key == fluxForce && IsForcedJob(o):
		case !known:
			out = append(out, key)
		case accepted != nil:
			for _, v := range slices.DeleteFunc(annotationValues(o, key), func(v string) bool { return containsFold(accepted, v) }) {
				out = append(out, key+": "+v)
			}
		}
	}
	return out
}

func has(o metav1.Object, key, value string) bool {
	return containsFold(annotationValues(o, key), value)
}

// annotationValues splits a comma-separated annotation. Flux also accepts its settings as labels.
func annotationValues(o metav1.Object, key string) []string {
	list := o.GetAnnotations()[key]
	if strings.HasPrefix(key, flux) {
		list += "," + o.GetLabels()[key]
	}
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}

func containsFold(list []string, value string) bool {
	return slices.ContainsFunc(list, func(v string) bool { return strings.EqualFold(v, value) })
}
