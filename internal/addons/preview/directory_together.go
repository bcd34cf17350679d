package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-git/go-git/v5/plumbing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/pkg/text"
)

// This file decides which other add-ons and definitions a prune waits for.

// sameChange is how much earlier another add-on may have changed, if no common GitSync shows what belongs together.
// It covers separate kubectl commands, and the delay until a push is noticed.
const sameChange = 5 * time.Minute

// unappliedDefinitions postpones a prune while the add-on's GitSync reports definitions that may take the object over.
func unappliedDefinitions(a *addons.Addon) plan.Taking {
	files := a.Annotations[addons.AnnotationPruneWaitsFor]
	if files == "" || a.DeletionTimestamp != nil {
		return plan.Taking{}
	}
	return plan.Taking{Doubt: true, Note: fmt.Sprintf(
		"it may be moving to %s, which changed with this add-on and which GitSync %s cannot apply; fix or delete the definition, or remove the annotation %s to prune now",
		text.Head(strings.ReplaceAll(files, "\n", ", "), maxDirectoryReason, "…"), a.Labels[addons.LabelGitSync], addons.AnnotationPruneWaitsFor)}
}

// postponed reports whether an earlier sync already dropped the object from v.a and retained it. The time of that
// change is unknown, so every add-on that changed recently may belong to it.
func (v *view) postponed(ctx context.Context, id manifest.ID) (bool, error) {
	applied, ok, err := v.d.applied(ctx, v.a)
	if !ok || applied.owns[id] {
		return false, err
	}
	// A sync records its render before it prunes, so only its plan shows whether the object was retained.
	if planned, _, err := v.d.planned(ctx, v.a); planned.prunes[id] || err != nil {
		return false, err
	}
	inventory, _, err := v.d.inventory(ctx, v.a)
	return !inventory.retired[id], err
}

// hasWaited reports whether the prune of an object has waited for other add-ons. Either an earlier sync has postponed it for
// that reason, or the change of a has itself been pending for maxPostponement.
func (v *view) hasWaited(ctx context.Context, a *addons.Addon, id manifest.ID, postponed bool) (bool, error) {
	if !postponed {
		return time.Since(changeBegan(a)) >= maxPostponement, nil
	}

	inventory, _, err := v.d.inventory(ctx, a)

	return inventory.waited[id], err
}

// changedTogether reports whether b changed with, or after, the change of a that is being planned.
func changedTogether(a, b *addons.Addon) bool {
	if name := a.Labels[addons.LabelGitSync]; name != "" && name == b.Labels[addons.LabelGitSync] && !followsBranch(a) {
		_, ours := a.DefinedIn()
		_, theirs := b.DefinedIn()

		together := ours == cmp.Or(b.Annotations[addons.AnnotationUnchangedSince], theirs) || lastChange(b).After(changeBegan(a))
		if together || !sharesMovingArtifact(a, b) {
			return together
		}
	}

	changed := lastChange(b)
	if sameBranch(a, b) {
		changed = slices.MaxFunc([]time.Time{changed, notReadySince(b)}, time.Time.Compare)
	}
	return !observed(b) || !changed.Before(changeBegan(a).Add(-sameChange))
}

// lastChange is lastEdit, unless that edit only moved b to a newer commit. The time at which b broke is then the best
// estimate, which also covers a change to a base outside its folder.
func lastChange(b *addons.Addon) time.Time {
	if b.Annotations[addons.AnnotationUnchangedSince] != "" {
		return notReadySince(b)
	}
	return lastEdit(b)
}

// changeBegan returns the time of the oldest change of a that is not applied yet, as far as it is known.
func changeBegan(a *addons.Addon) time.Time {
	times := []time.Time{time.Now()}
	if !observed(a) {
		times = append(times, lastEdit(a))
	}
	if a.Status.Phase != addons.PhaseSynced {
		times = append(times, notReadySince(a))
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// followsBranch reports whether a can render a new commit before its GitSync has recorded that commit.
func followsBranch(a *addons.Addon) bool {
	return a.Spec.Source.Git != nil && !plumbing.IsHash(a.Spec.Source.Git.Revision)
}

// sharesMovingArtifact reports whether a push to a registry can change both add-ons, without a commit of their GitSync.
func sharesMovingArtifact(a, b *addons.Addon) bool {
	oci := a.Spec.Source.OCI

	return oci != nil && oci.Digest == "" && sameBranch(a, b)
}
