package plan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// This file plans objects that can only be written after another one is deleted.

const quotaExceeded = "exceeded quota"

// planReplacement plans an object that must be deleted and recreated, because an immutable field changed. It
// dry-runs the creation while the old object still exists. The API server runs validation and admission before it
// checks whether the name is taken, so AlreadyExists means that the new object is acceptable.
func (s *session) planReplacement(ctx context.Context, t *target, immutable []string, caveat string) (forecast, error) {
	f := forecast{planned: s.predict(t), immutable: immutable, unverified: caveat}
	if holdsData(t.id.GroupKind) || !s.ReplaceAllowed {
		return f, nil // the plan will mark the replacement as blocked, so no dry run is needed
	}
	body := s.body(t)
	body.SetUID("")
	body.SetResourceVersion("")
	releaseAddresses(body, t.live)
	_, err := t.resource.Create(ctx, body, metav1.CreateOptions{FieldManager: addons.FieldManager, DryRun: []string{metav1.DryRunAll}})
	switch {
	case err == nil, apierrors.IsAlreadyExists(err):
	case strings.Contains(err.Error(), quotaExceeded):
		if err := s.checkQuota(ctx, t, err, []*unstructured.Unstructured{t.live}); err != nil {
			return forecast{}, fmt.Errorf("its replacement is refused, so it is not deleted: %w", err)
		}
		f.unverified = "the object that it replaces still counts against a ResourceQuota"
	default:
		if f.unverified = s.unverifiedReason(err, t.id, caveat); f.unverified == "" {
			return forecast{}, fmt.Errorf("its replacement is refused, so it is not deleted: %w", err)
		}
	}
	return f, nil
}

// planAfterBlockers plans an object that can be written only after its blockers are pruned. Blockers are live
// objects that conflict with it and are no longer rendered. `refusal` is the error of the object's dry run. It is
// nil if the dry run missed the conflict, which can happen with a Service's node ports or cluster IPs.
func (s *session) planAfterBlockers(ctx context.Context, t *target, blockers []*leftover, refusal error) (forecast, error) {
	f := forecast{planned: s.predict(t)}
	probe := *t
	probe.Unstructured = t.DeepCopy()
	var deleted []*unstructured.Unstructured
	for _, l := range blockers {
		if item := s.leftoverItem(l); item.Action != Prune {
			return forecast{}, fmt.Errorf("it conflicts with %s, which is retained (%s): delete that object first", l.ID, item.Note)
		}
		f.after, deleted = append(f.after, l.ID), append(deleted, l.live)
		releaseAddresses(probe.Unstructured, l.live)
	}
	f.unverified = f.after[0].String() + " is deleted first"
	if refusal != nil && t.id.GroupKind == serviceKind {
		_, refusal = s.dryRun(ctx, &probe)
		if refusal != nil && !strings.Contains(refusal.Error(), quotaExceeded) {
			return forecast{}, s.explainRejection(t, refusal)
		}
	}
	if err := s.checkQuota(ctx, t, refusal, deleted); err != nil {
		return forecast{}, fmt.Errorf("it is refused, so %s is not deleted: %w", f.after[0], err)
	}
	return f, nil
}

// blockers returns the leftovers (inventory objects that are no longer rendered) that t cannot coexist with.
func (s *session) blockers(t *target, refusal error) []*leftover {
	return slices.DeleteFunc(slices.Clone(s.leftovers), func(l *leftover) bool {
		if l.live == nil || l.ID.GroupKind != t.id.GroupKind {
			return true
		}
		return !releaseAddresses(t.DeepCopy(), l.live) && !refusedBecauseOf(refusal, l.ID, t.id)
	})
}

// refusedBecauseOf reports whether the existing object `other` caused the API server to reject the object
// `refused`. There are two cases:
//   - The error names the existing object, as for a second default PriorityClass or a duplicate Ingress host.
//   - A quota is exceeded, and both objects count against it.
func refusedBecauseOf(refusal error, other, refused manifest.ID) bool {
	if refusal == nil {
		return false
	}
	message := refusal.Error()
	if strings.Contains(message, quotaExceeded) {
		// checkQuota decides whether the deletion frees enough. A PersistentVolumeClaim is never deleted.
		return other.Namespace == refused.Namespace && other.GroupKind != claimKind
	}
	return other.Name != refused.Name && strings.Contains(message, "already") && words(message)[other.Name]
}

// releaseAddresses compares the node ports and cluster IPs of two Services. It removes from the first Service
// those that are already allocated to the second, and reports whether there were any.
func releaseAddresses(service, holder *unstructured.Unstructured) (shared bool) {
	if service.GroupVersionKind().GroupKind() != serviceKind {
		return false
	}
	held := map[string]bool{}
	visitAddresses(holder, func(parent map[string]any, field string) { held[fmt.Sprint(parent[field])] = true })
	visitAddresses(service, func(parent map[string]any, field string) {
		if v := fmt.Sprint(parent[field]); held[v] && !slices.Contains([]string{"<nil>", "", "0", "None", "[None]"}, v) {
			delete(parent, field)
			shared = true
		}
	})
	return shared
}

func visitAddresses(service *unstructured.Unstructured, found func(parent map[string]any, field string)) {
	spec, _ := service.Object["spec"].(map[string]any)
	for _, field := range []string{"clusterIP", "clusterIPs", "healthCheckNodePort"} {
		found(spec, field)
	}
	ports, _ := spec["ports"].([]any)
	for _, entry := range ports {
		port, _ := entry.(map[string]any)
		found(port, "nodePort")
	}
}
