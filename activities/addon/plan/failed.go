package plan

import (
	"context"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Err returns an Errors with one entry for each item that has Failed set, or nil if there is none.
func (p *Plan) Err() error {
	var all Errors
	for _, item := range p.Items {
		if item.Failed != "" {
			all = append(all, &ObjectError{ID: item.ID, Err: errors.New(item.Failed)})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// itemOrFailure plans one object. It skips the object and sets Item.Failed if the new render is not to blame for
// the failure, so that the other objects can still be applied. There are two such cases:
//   - The cluster rejects the new manifest, but it also rejects the one that was last applied.
//   - The object was applied earlier, but the cluster no longer serves its kind.
//
// Any other error fails the plan, so that no part of a broken change is applied.
func (s *session) itemOrFailure(ctx context.Context, t *target, caveat string) (item Item, err error) {
	if err = t.mappingErr; err == nil {
		if item, err = s.item(ctx, t, caveat); !isRefusal(err) || !s.refusedBefore(ctx, t) {
			return item, err
		}
	}
	item = Item{ID: t.id, Version: t.GroupVersionKind().Version, Action: Unchanged, Shared: t.Shared}
	item.UID, item.Content = s.previous[t.id].UID, s.previous[t.id].Content
	item.Failed = s.mask.Error(err, shortError).Error()
	item.Warning = "skipped: " + item.Failed
	item.Hash = s.itemHash(item, nil, nil)
	return item, nil
}

// wasApplied reports whether an earlier sync applied t.
func (s *session) wasApplied(t *target) bool {
	_, rendered := s.before[t.id]
	return (rendered || s.Applied) && s.previous[t.id].UID != ""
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
