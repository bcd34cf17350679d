package plan

import (
	"context"
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"

	"example.com/fairlead/internal/pkg/text"
)

// Err returns an Errors with one entry for each item that has Failed set, or nil if there is none.
func (p *Plan) Err() error {
	var all Errors
	for _, item := range p.Items {
		if item.Failed != "" {
			all = append(all, &ObjectError{ID: item.ID, Err: errors.New(item.Failed), Missing: item.Missing})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// Skipped names the items that have Failed set, or returns "".
func (p *Plan) Skipped() string {
	var names []string
	for _, item := range p.Items {
		if item.Failed != "" {
			names = append(names, item.ID.String())
		}
	}
	return text.Head(strings.Join(names, ", "), maxReason, "…")
}

// itemOrFailure plans one object. It skips the object and sets Item.Failed if no new manifest is to blame for the
// failure, so that the other objects can still be applied. There are three such cases:
//   - The plan goes back to an earlier manifest, and the cluster will not take it, as with a grown volume claim.
//   - The cluster rejects the new manifest, but it also rejects the one that was last applied.
//   - The object was applied earlier, but the cluster no longer serves its kind.
//
// Any other error fails the plan, so that no part of a broken change is applied.
func (s *session) itemOrFailure(ctx context.Context, t *target, caveat string) (item Item, err error) {
	if s.isIdleHook(t) {
		return s.idleHook(ctx, t, caveat), nil
	}

	if err = t.mappingErr; err == nil {
		item, err = s.item(ctx, t, caveat)
		switch {
		case item.Blocked != "" && (s.Rollback || item.Action == Replace && s.goesBack(t)):
			err = errors.New(item.Blocked)
		case !isRefusal(err), !s.refusedBefore(ctx, t) && !s.goesBack(t):
			return item, err
		}
	}

	var immutable []string
	if item.Action == Replace {
		immutable = item.Immutable
	}

	item = Item{ID: t.id, Version: t.GroupVersionKind().Version, Action: Unchanged, Shared: t.Shared, Immutable: immutable}
	item.UID, item.Content = s.previous[t.id].UID, s.previous[t.id].Content
	item.Failed = s.mask.Error(err, shortError).Error()
	item.Missing = s.mask.missingOf(err)
	item.Warning = "skipped: " + item.Failed
	item.Hash = s.itemHash(item, nil, nil)
	return item, nil
}

// goesBack reports whether an earlier release had the manifest of t.
func (s *session) goesBack(t *target) bool {
	return s.Rollback || s.Reverts != nil && s.Reverts(t.Object)
}

// skipsUnreadable reports whether t is skipped because of err, the error from reading it. A broken conversion
// webhook counts only on the way back, because the release that is being undone may be the one that serves it.
func (s *session) skipsUnreadable(t *target, err error) bool {
	if t.resource == nil && (meta.IsNoMatchError(err) || errors.As(err, new(*discovery.ErrGroupDiscoveryFailed))) {
		return s.wasApplied(t) && s.sameAPIVersion(t) || s.goesBack(t)
	}
	return err != nil && strings.Contains(err.Error(), "conversion webhook for") && s.goesBack(t)
}

// retainCounterparts retains the leftovers that a skipped object of another API group would have replaced.
func retainCounterparts(leftovers, rendered []Item) []Item {
	for _, skipped := range rendered {
		if skipped.Failed == "" {
			continue
		}
		for i, l := range leftovers {
			l.ID.Group = skipped.ID.Group
			if (l.Action == Prune || l.Undecided) && l.ID == skipped.ID {
				leftovers[i].Undecided = false
				leftovers[i].Action, leftovers[i].Diff, leftovers[i].Note = Keep, "", skipped.ID.String()+" cannot take its place"
			}
		}
	}
	return leftovers
}

// wasApplied reports whether an earlier sync applied t, or skipped it.
func (s *session) wasApplied(t *target) bool {
	_, rendered := s.before[t.id]
	owned, listed := s.previous[t.id]
	return (rendered || s.Applied) && listed && (owned.UID != "" || !owned.New)
}

// sameAPIVersion reports whether t has the API version with which it was last applied.
func (s *session) sameAPIVersion(t *target) bool {
	return s.Applied || s.before[t.id].GetAPIVersion() == t.GetAPIVersion()
}

func (s *session) refusedBefore(ctx context.Context, t *target) bool {
	if !s.wasApplied(t) || s.Applied {
		return s.wasApplied(t)
	}
	_, err := s.simulate(ctx, &target{Object: s.before[t.id], id: t.id, resource: t.resource, live: t.live}, "")
	return isRefusal(err)
}

// isRefusal reports whether err is a rejection of the object, as opposed to an outage.
func isRefusal(err error) bool {
	status := apierrors.APIStatus(nil)
	if !errors.As(err, &status) {
		return false
	}
	switch status.Status().Code {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusUnprocessableEntity:
		return true
	}
	return false
}
