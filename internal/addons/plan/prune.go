package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
)

// leftover is an object that is in the add-on's inventory (the list of objects that it owns), but is no longer
// rendered.
type leftover struct {
	Owned

	version string
	live    *unstructured.Unstructured // nil if it does not exist
	// taken records whether another add-on takes it over.
	taken Taking
	// needed is the reason why Fairlead itself cannot do without it, or "".
	needed string
}

// findLeftovers reads the inventory objects that are no longer rendered. An object whose manifest only moved to
// another API group is not a leftover. It is recognized by its UID, which works even if the former group is
// unavailable.
func (s *session) findLeftovers(ctx context.Context) error {
	rendered := s.uids()
	var ids []manifest.ID
	for _, o := range s.Previous {
		if s.index.byID[o.ID] == nil && !rendered[o.UID] {
			s.leftovers = append(s.leftovers, &leftover{Owned: o})
			ids = append(ids, o.ID)
		}
	}
	errs := inParallel(ctx, len(ids), func(ctx context.Context, i int) error {
		return s.readLeftover(ctx, s.leftovers[i])
	})
	return collectErrors(ctx, ids, errs, s.mask)
}

func (s *session) readLeftover(ctx context.Context, l *leftover) error {
	mapping, err := s.Mapper.RESTMapping(l.ID.GroupKind)
	switch {
	case meta.IsNoMatchError(err):
		if id, ok := s.index.definition(l.ID.GroupKind); ok && s.index.byID[id].live != nil {
			return ErrStale
		}
		return nil // the kind is no longer served, so the object is already gone
	case err != nil:
		return explainUnserved(err)
	}
	l.version = mapping.GroupVersionKind.Version
	resource, err := s.resource(mapping, l.ID)

	switch {
	case err == nil:
	case l.UID == "":
		return nil // it was listed before its kind's scope was known, and cannot exist under this ID
	default:
		return err
	}

	// A confined add-on need not be able to read the claims of its StatefulSets. A claim is neither deleted nor shown.
	if l.ID.GroupKind == claimKind {
		ctx = account.Unconfined(ctx)
	}

	l.live, err = resource.Get(ctx, l.ID.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		l.live = nil
		return nil
	case err != nil:
		return err
	}
	return s.checkTakeover(ctx, l)
}

// prune returns a plan item for each leftover, which says whether to delete or retain the object. It omits the
// leftovers that no longer exist, and those that are still rendered under another API group.
func (s *session) prune() []Item {
	s.markNeeded()

	rendered := s.uids()
	var out []Item
	for _, l := range s.leftovers {
		if l.live != nil && !rendered[l.live.GetUID()] {
			out = append(out, s.leftoverItem(l))
		}
	}
	return out
}

// liveLeftovers returns the leftovers that exist.
func (s *session) liveLeftovers() (live []*unstructured.Unstructured) {
	for _, l := range s.leftovers {
		if l.live != nil {
			live = append(live, l.live)
		}
	}

	return live
}

// uids returns the UIDs of the rendered objects that exist in the cluster.
func (s *session) uids() map[types.UID]bool {
	out := map[types.UID]bool{}
	for _, t := range s.targets {
		if t.live != nil {
			out[t.live.GetUID()] = true
		}
	}
	return out
}

func (s *session) leftoverItem(l *leftover) Item {
	item := Item{ID: l.ID, Version: l.version, UID: l.live.GetUID(), ResourceVersion: l.live.GetResourceVersion(), Action: Prune}
	if item.Note = s.disownReason(l); item.Note != "" {
		item.Action, item.Foreign = Keep, true

		// Add-ons share a Namespace, and its label outlasts the add-on that it names.
		item.Note = cmp.Or(neverPruned(l.ID), item.Note)
	} else if item.Note = s.retainReason(l); item.Note != "" {
		item.Action = Keep
		item.Undecided = l.taken.Doubt && l.needed == ""
		item.Needed = item.Note == s.Needed[l.ID]
	}

	if item.Action == Prune && l.taken.Overdue != "" {
		message := l.ID.String() + " would be deleted, although " + l.taken.Overdue
		item.Findings = append(item.Findings, harmgate.Finding{Kind: harmgate.UndecidedPrune, Place: l.ID.String(), Message: message})
	}

	hashed := item
	if item.Action == Prune || item.Undecided {
		hashed.Action = Prune
		item.Diff = s.diff(l.ID, normalize(l.live.Object, nil), nil)
	}

	item.Hash = s.itemHash(hashed, nil, nil)

	return item
}

// disownReason returns the reason why the leftover no longer belongs to the add-on, or "".
func (s *session) disownReason(l *leftover) string {
	label := l.live.GetLabels()[addons.LabelAddon]
	switch {
	case label != "" && label != s.Addon:
		return fmt.Sprintf("it now belongs to add-on %s", label)
	case slices.Contains(s.Set.Skipped, l.ID):
		return "the source marks it as a hook or as skipped"
	case l.UID != "" && l.UID != l.live.GetUID():
		return "it was recreated by someone else"
	case l.UID == "" && label == "":
		return "neither its UID nor its label matches this add-on"
	}
	return ""
}

// retainReason returns the reason why the leftover must not be deleted, or "".
func (s *session) retainReason(l *leftover) string {
	reasons := Retained([]*unstructured.Unstructured{l.live}, s.Prune, len(s.Set.Objects) == 0, nil)
	return cmp.Or(l.needed, s.retained[l.ID], reasons[manifest.IDOf(l.live)], s.Needed[l.ID], l.taken.Note)
}
