package plan

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"example.com/fairlead/internal/addons/harmgate"
)

// Protect adds a finding to each item of p whose deletion takes a claim with it. If the plan is applied without a gate, as
// in an automatic rollback, Protect leaves those objects as they are instead. The plan's hash does not change.
func (c Claims) Protect(ctx context.Context, p *Plan, gated bool) error {
	claims, err := c.cascadeOf(p).claims(ctx)
	if err != nil {
		return err
	}

	for i, item := range p.Items {
		for _, claim := range claims {
			switch {
			case !claim.deleted || !slices.Contains(claim.deletedOwners, item.ID):
			case gated:
				p.Items[i].Findings = append(p.Items[i].Findings, ownedClaim(item, claim))
			default:
				p.Items[i] = spared(item, claim)
			}
		}
	}

	p.Counts = count(p.Items)

	return nil
}

func ownedClaim(owner Item, c claim) harmgate.Finding {
	message := "pruning %s deletes %s, which it owns: restore the owner in the source, annotate it with helm.sh/resource-policy=keep, " +
		"remove the claim's ownerReference, or approve the plan"
	if owner.Action == Replace {
		message = "replacing %s deletes %s, which it owns: revert the change, remove the claim's ownerReference, or approve the plan"
	}

	return harmgate.Finding{Kind: harmgate.OwnedClaim, Place: c.id.String(), Message: fmt.Sprintf(message, owner.ID, c.id)}
}

// spared returns the item that retains a pruned owner, or skips a replaced one.
func spared(owner Item, c claim) Item {
	item := Item{ID: owner.ID, Version: owner.Version, UID: owner.UID, Hash: owner.Hash, Action: Keep, Note: "deleting it would delete " + c.id.String()}

	if owner.Action == Replace {
		item.Action = Unchanged
		item.Immutable = owner.Immutable
		item.Failed = item.Note
		item.Warning = "skipped: " + item.Note
	}

	return item
}

// ungrownClaims returns a warning for each claim template that t enlarges. A template applies only to new claims.
func ungrownClaims(t *target) (warnings []string) {
	if t.live == nil || t.id.GroupKind != statefulSetKind {
		return nil
	}

	var live, desired appsv1.StatefulSet

	// The dry run reports a manifest that cannot be decoded.
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(t.live.Object, &live)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(t.UnstructuredContent(), &desired)

	for _, was := range live.Spec.VolumeClaimTemplates {
		for _, is := range desired.Spec.VolumeClaimTemplates {
			if size := is.Spec.Resources.Requests.Storage(); is.Name == was.Name && size.Cmp(*was.Spec.Resources.Requests.Storage()) > 0 {
				warnings = append(warnings, fmt.Sprintf("the existing claims %[1]s-N keep their size; grow each as in "+
					"`kubectl -n %[2]s patch pvc %[1]s-0 -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":%[3]q}}}}'`", is.Name+"-"+live.Name, live.Namespace, size))
			}
		}
	}

	return warnings
}
