package proposals

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/kube"
)

// uninstallTrailers returns the body of the commit that uninstalls t. A proposal may be merged much later, so it also
// records what the uninstall would delete now, there and in t.proposal.
func (e *Editor) uninstallTrailers(ctx context.Context, t *target) string {
	body := checkout.UninstallTrailer + ": " + t.name + "\n"

	// A repeated request finds the definition deleted, and adds no commit.
	if t.proposal == nil || t.text == nil || e.PlanUninstall == nil {
		return body
	}

	plan, _ := e.PlanUninstall(ctx, t.name) // an error leaves the list empty, so the merge waits for approval
	t.proposal.Deletes = request.DigestOf(plan)

	return body + checkout.ObjectsTrailer(t.sync, t.name, t.proposal.Deletes)
}

// describeLimit says how the merge of a proposed uninstall treats the objects that are newer than the proposal.
func (e *Editor) describeLimit(ctx context.Context, p *request.StoredProposal) string {
	if p.Deletes == "" || e.PlanUninstall == nil {
		return "the uninstall deletes the objects that the add-on has after the merge, including any that a sync adds before then"
	}

	waits := "waits in this cluster for `fairlead addon uninstall " + p.Addon + "`"

	plan, _ := e.PlanUninstall(ctx, p.Addon) // after an error, only the rule is described
	if cause := request.Unlisted(plan, p.Deletes); cause != "" {
		return "after the merge, the uninstall " + waits + ", because the list has changed since it was proposed: " + cause
	}

	return "if a sync adds an object to delete before the merge, the uninstall " + waits
}

// approveUninstall lets the uninstall that a person has requested go ahead without a hold. commit and commitErr are
// the result of deleting the definition. If an earlier commit has deleted it, that commit's uninstall goes ahead.
func (e *Editor) approveUninstall(ctx context.Context, g *addons.GitSync, r request.Edit, commit string, commitErr error) error {
	switch held := g.Status.HeldUninstall(r.Name); {
	case held != nil && errors.Is(commitErr, request.ErrNotFound):
		commit = held.Commit
	case commit == "", len(g.Spec.Follow) == 0:
		return commitErr
	}

	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: r.Name}}
	patch := client.MergeFrom(a.DeepCopy())
	a.Annotations = map[string]string{promotion.UninstallApprovedAnnotation: commit, request.AnnotationRemovedBy: r.Who}

	if err := e.Client.Patch(ctx, a, patch, kube.FieldOwner); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("the uninstall of %s is committed, but still waits; repeat it: %w", r.Name, err)
	}

	_ = request.Refresh(ctx, e.Client, g) // otherwise the next poll finds the annotation

	return nil
}
