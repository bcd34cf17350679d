package addonapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/request"
)

const refreshTimeout = 10 * time.Second

// refreshAddon requests a reconcile. The response field "current" reports whether the reconcile updated the
// status within refreshTimeout.
func (s store) refreshAddon(w http.ResponseWriter, r *http.Request) error {
	if err := httpapi.OperatorOnly(r, "refresh add-ons"); err != nil {
		return err
	}
	before, err := s.currentAddon(r)
	if err != nil {
		return err
	}
	// If an earlier refresh is still pending, wait for it instead of requesting another. Otherwise a client that keeps
	// retrying would never get an answer from an add-on that takes longer than refreshTimeout.
	_, refreshed := before.Annotations[addons.AnnotationRefresh]

	pending := refreshed && !request.StatusIsCurrent(r.Context(), s.cache, before)
	if !pending {
		ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
		defer cancel()

		if err := request.Refresh(ctx, s.objects, before); err != nil {
			return err
		}
	}

	current := s.awaitReconcile(r.Context(), before, func(*addons.Addon) bool { return true })
	httpapi.Respond(w, http.StatusOK, map[string]bool{"current": current})
	return nil
}

// recordOutage requests a reconcile if the status says Healthy although an object is not. Otherwise a soak would
// continue through an outage that a follower has seen, unless a sweep sees it too.
func (s store) recordOutage(r *http.Request, objects []api.ObjectHealth) {
	addon, err := s.cachedAddon(r)
	if err != nil || !slices.ContainsFunc(objects, promotion.Unhealthy) {
		return
	}

	if addon.Status.Health.CountsAsHealthy() && addon.Status.Sync == nil && request.StatusIsCurrent(r.Context(), s.cache, addon) {
		ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
		defer cancel()
		_ = request.Refresh(ctx, s.objects, addon) // the follower's next check tries again
	}
}

// awaitReconcile waits for up to refreshTimeout. It returns true once the status reflects addon, which is the result of the
// caller's write, and the latest Addon meets the condition.
func (s store) awaitReconcile(ctx context.Context, addon *addons.Addon, condition func(*addons.Addon) bool) bool {
	latest := addon.DeepCopy()

	// An error leaves the request in place, as a timeout does.
	inTime, _ := s.waiter.Await(ctx, latest, refreshTimeout, func() bool {
		return condition(latest) && s.waiter.AddonAnswers(ctx, latest, addon.ResourceVersion)
	})

	return inTime
}
