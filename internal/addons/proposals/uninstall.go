package proposals

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/kube"
)

// skipSoak lets the uninstall that a person has requested go ahead without the followed clusters. commit and commitErr are
// the result of deleting the definition. If an earlier commit has deleted it, that commit's uninstall goes ahead.
func (e *Editor) skipSoak(ctx context.Context, g *addons.GitSync, r request.Edit, commit string, commitErr error) error {
	if held := g.Status.HeldUninstall(r.Name); held != nil && errors.Is(commitErr, request.ErrNotFound) {
		commit = held.Commit
	}

	if commit == "" || len(g.Spec.Follow) == 0 {
		return commitErr
	}

	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: r.Name}}
	patch := client.MergeFrom(a.DeepCopy())
	a.Annotations = map[string]string{promotion.UninstallApprovedAnnotation: commit, request.AnnotationRemovedBy: r.Who}

	if err := e.Client.Patch(ctx, a, patch, kube.FieldOwner); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("the uninstall of %s is committed, but still waits for the followed clusters; repeat it: %w", r.Name, err)
	}

	_ = request.Refresh(ctx, e.Client, g) // otherwise the next poll finds the annotation

	return nil
}
