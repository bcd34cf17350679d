package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

const (
	helmName      = manifest.HelmReleaseName
	helmNamespace = manifest.HelmReleaseNamespace
	argoTracking  = "argocd.argoproj.io/tracking-id"
	fluxKustomize = "kustomize.toolkit.fluxcd.io/"
	fluxHelm      = "helm.toolkit.fluxcd.io/"
	lastApplied   = "kubectl.kubernetes.io/last-applied-configuration"
)

// Ownership marks are the labels and annotations that identify an object's owner. A difference in them never
// counts as a change in a plan. The managed-by and instance labels are not ownership marks, because charts set
// those labels themselves.
var (
	markLabels = []string{
		addons.LabelAddon, fluxKustomize + "name", fluxKustomize + "namespace", fluxHelm + "name", fluxHelm + "namespace",
	}
	markAnnotations = []string{
		helmName, helmNamespace, argoTracking, "argocd.argoproj.io/installation-id", lastApplied, addons.AnnotationProtection,
	}
)

// checkOwnership records in item who owns t.live, whether the plan adopts it, and any reason why the action is
// blocked.
func (s *session) checkOwnership(ctx context.Context, item *Item, t *target) error {
	label := t.live.GetLabels()[addons.LabelAddon]
	item.Unmarked = s.unmarked(t)
	item.Reinstalls = t.live.GetAnnotations()[addons.AnnotationRetainedBy] == s.Addon
	item.Adopts, item.Migrates = s.adopts(t), t.migrates
	switch tool := toolOf(t.live); {
	case t.Shared, label == s.Addon && tool == toolOf(t.Unstructured):
	case label != "" && label != s.Addon:
		hold, err := s.hold(ctx, label, t)
		if err != nil {
			return err
		}
		item.Owner = OwnerOf(label)
		// Taking the object counts as an adoption only if the other add-on has abandoned it (hold is Left). If the
		// other add-on still tracks the object but lets this one take it, that is a handover and not an adoption.
		item.Adopts = item.Adopts && hold == Left
		if hold == Held {
			item.Blocked = fmt.Sprintf("it belongs to the add-on %s: %s", label, conflictRemedy(t))
		}
	case tool != "":
		item.Owner = tool
		if item.Adopts && !s.Adopt {
			item.Blocked = fmt.Sprintf("it belongs to %s: %s", tool, adoptionRemedy(t))
		}
	}
	item.Blocked = cmp.Or(item.Blocked, s.lockoutReason(item, t), s.blockReason(item, t))
	return nil
}

// conflictRemedy and adoptionRemedy give no advice that could replace a CRD with an older one.
func conflictRemedy(t *target) string {
	if manifest.IsDefinition(t.id.GroupKind) {
		return "remove it from one of the two, and retain the newer version"
	}

	return "remove it from one of the two"
}

func adoptionRemedy(t *target) string {
	if t.CRD {
		return "set crds: Create to leave it as it is"
	}

	return "set adopt to take it over"
}

// shareCRD marks a CRD from a chart's crds folder as Shared if another add-on owns it. The CRD is then left
// unchanged, as Helm would leave it. Once the CRD is in this add-on's inventory, it stays shared even if the
// other add-on is deleted, because taking the CRD over could downgrade it.
func (s *session) shareCRD(ctx context.Context, t *target) error {
	if !t.CRD || t.Shared || t.live == nil {
		return nil
	}
	owner := t.live.GetLabels()[addons.LabelAddon]
	if owner == "" || owner == s.Addon {
		return nil
	}
	hold, err := s.hold(ctx, owner, t)
	t.Shared = hold == Held || hold == Bundled || s.owned[t.live.GetUID()]
	return err
}

// unmarked reports whether the live object lacks this add-on's ownership marks: the add-on label, its protection
// or, for a chart, the annotations that name the Helm release.
func (s *session) unmarked(t *target) bool {
	want, have := t.GetAnnotations(), t.live.GetAnnotations()
	lacksRelease := s.Chart && !t.CRD && (want[helmName] != have[helmName] || want[helmNamespace] != have[helmNamespace])
	ignored := slices.ContainsFunc(s.ignored(t), func(p pointer) bool { return slices.Equal(p, pointer{"metadata", "annotations"}) })
	return !t.Shared && (t.live.GetLabels()[addons.LabelAddon] != s.Addon || (lacksRelease || s.protectionDiffers(t)) && !ignored)
}

// blockReason returns the reason why the item's action is not allowed regardless of ownership, or "".
func (s *session) blockReason(item *Item, t *target) string {
	switch {
	case t.live.GetDeletionTimestamp() != nil:
		return "it is being deleted" + describeFinalizers(t.live)
	case item.Action != Replace:
		return ""
	case holdsData(t.id.GroupKind):
		return fmt.Sprintf("a %s is never recreated; change it manually, or make the source match it", t.id.Kind)
	case !s.ReplaceAllowed:
		return fmt.Sprintf("it would have to be deleted and recreated to change %s, which replacePolicy does not allow: set it to OnApproval, and approve the plan%s",
			s.changedImmutable(item, t), HookRemedy(t.id))
	}
	return ""
}

func describeFinalizers(live *unstructured.Unstructured) string {
	if len(live.GetFinalizers()) == 0 {
		return ""
	}
	return ", and waits for " + strings.Join(live.GetFinalizers(), ", ")
}

// toolOf describes the Helm, Argo CD or Flux resource that owns live, or returns "".
func toolOf(live *unstructured.Unstructured) string {
	labels, annotations := live.GetLabels(), live.GetAnnotations()
	switch {
	case labels[fluxKustomize+"name"] != "":
		return fluxOwner("Kustomization", labels, fluxKustomize)
	case labels[fluxHelm+"name"] != "":
		return fluxOwner("HelmRelease", labels, fluxHelm)
	case annotations[argoTracking] != "":
		app, _, _ := strings.Cut(annotations[argoTracking], ":")
		return "the Argo CD application " + app
	case annotations[helmName] != "":
		return fmt.Sprintf("the Helm release %s/%s", annotations[helmNamespace], annotations[helmName])
	}
	return ""
}

func fluxOwner(kind string, labels map[string]string, prefix string) string {
	return fmt.Sprintf("the Flux %s %s/%s", kind, labels[prefix+"namespace"], labels[prefix+"name"])
}
