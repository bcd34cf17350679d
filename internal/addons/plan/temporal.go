package plan

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
)

const temporalWarning = "this change stops the Temporal server that Fairlead runs on, and nothing can be rolled back until Temporal runs again"

// warnOfTemporal adds a warning to each item that restarts or deletes the pods of Fairlead's own Temporal server, and
// a finding if the item is a new change.
func (s *session) warnOfTemporal(ctx context.Context, items []Item) error {
	for i, item := range items {
		pods := s.stoppedPods(item)
		if pods == nil || item.ID.Namespace != s.Self.Temporal.Namespace {
			continue
		}

		service, err := s.Client.Resource(corev1.SchemeGroupVersion.WithResource("services")).
			Namespace(item.ID.Namespace).Get(ctx, s.Self.Temporal.Name, metav1.GetOptions{})

		switch {
		case apierrors.IsNotFound(err), apierrors.IsForbidden(err): // the address is not a Service, or the add-on is confined
			return nil
		case err != nil:
			return fmt.Errorf("read Temporal's Service %s: %w", s.Self.Temporal, err)
		}

		selector, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
		if len(selector) > 0 && labels.SelectorFromSet(selector).Matches(pods) {
			items[i].Warning = strings.TrimSuffix(temporalWarning+"; "+item.Warning, "; ")

			if s.isNewChange(item) {
				message := item.ID.String() + ": " + temporalWarning + "; check the change before you approve it"
				items[i].Findings = append(item.Findings, harmgate.Finding{Kind: harmgate.StoppedTemporal, Place: item.ID.String(), Message: message})
			}
		}
	}

	return nil
}

// isNewChange is false if item continues a sync that has passed the gates, or restores a workload that has run before.
// A revert must not wait either: the interrupted sync would resume meanwhile, and stop a repaired Temporal again.
func (s *session) isNewChange(item Item) bool {
	switch {
	case s.Rollback, s.Resumed:
		return false
	case item.Action == Prune:
		return true
	}

	return !s.Applied && !slices.ContainsFunc(s.Before.Objects, func(before manifest.Object) bool {
		return before.ID() == item.ID && reflect.DeepEqual(before.Object["spec"], s.index.byID[item.ID].Object.Object["spec"])
	})
}

// stoppedPods returns the labels of the running pods that item restarts or deletes, or nil.
func (s *session) stoppedPods(item Item) labels.Set {
	var workload *unstructured.Unstructured

	switch t := s.index.byID[item.ID]; {
	case item.ID.Group != "apps":
		return nil
	case item.Action == Prune:
		workload = s.leftovers[slices.IndexFunc(s.leftovers, func(l *leftover) bool { return l.ID == item.ID })].live
	case item.Action == Replace, item.Action == Update && slices.ContainsFunc(t.changes, changesPods):
		workload = t.live
	default:
		return nil
	}

	pods, _, _ := unstructured.NestedStringMap(workload.Object, "spec", "template", "metadata", "labels")

	return pods
}

func changesPods(c change) bool { return strings.HasPrefix(c.Path, "/spec/template/") }
