package console

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const (
	alertsMaxAge  = 10 * time.Second
	alertsTimeout = time.Second
)

// alert is a provider, pool or notification receiver that needs attention.
type alert struct{ Title, Page, Message string }

// alertCache holds the alerts for alertsMaxAge. All users who read every namespace share it, because reading each
// kind of alert costs a request to Kubernetes.
type alertCache struct {
	mu      sync.Mutex
	expires time.Time
	alerts  []alert
}

// alerts returns up to maxAttention alerts of each kind: provider, pool and notification. It omits a kind that
// cannot be read. The caller must have checked the read scope, and must not modify the result.
func (r *request) alerts() []alert {
	if !r.user.ReadsAll() { // the cache holds the alerts of all namespaces
		own := r.poolAlerts()
		return own[:min(len(own), maxAttention)]
	}
	c := &r.console.alertCache
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().After(c.expires) {
		// Ignore the request's cancellation. Otherwise a browser that disconnects would make the reads fail, and
		// the empty result would be cached for all users.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), alertsTimeout)
		defer cancel()
		bounded := *r
		bounded.Request = r.WithContext(ctx)
		c.alerts = nil
		for _, found := range [][]alert{bounded.providerAlerts(), bounded.poolAlerts(), bounded.deliveryAlerts()} {
			c.alerts = append(c.alerts, found[:min(len(found), maxAttention)]...)
		}
		c.expires = time.Now().Add(alertsMaxAge)
	}
	return c.alerts
}

func (r *request) providerAlerts() (alerts []alert) {
	var list crawl.ProviderHealthList
	if r.console.Cluster.List(r.Context(), &list) != nil {
		return nil
	}
	for _, p := range list.Items {
		if p.Status.Ready != metav1.ConditionFalse {
			continue
		}
		a := alert{Title: "Provider " + p.Name + " is not ready", Page: "/providers"}
		if i := slices.IndexFunc(p.Status.Targets, func(t crawl.TargetHealth) bool { return !t.Ready }); i >= 0 {
			t := p.Status.Targets[i]
			a.Message = t.Name + ": " + cmp.Or(t.Message, t.Reason)
		}
		alerts = append(alerts, a)
	}
	return alerts
}

// poolAlerts returns the pools that are not ready or cannot read their proxy list. If a pool is not ready merely
// because a change is in progress, that raises no alert. Notifications follow the same rule.
func (r *request) poolAlerts() (alerts []alert) {
	pools, err := r.pools()
	if err != nil {
		return nil
	}
	inProgress := []string{"Scaling", "Progressing", "RollingUpdate", "Deleting"}
	for _, p := range pools {
		name := p.Namespace + "/" + p.Name
		if c := p.Ready(); c != nil && c.Status == metav1.ConditionFalse && !slices.Contains(inProgress, c.Reason) {
			alerts = append(alerts, alert{"Pool " + name + " is not ready: " + c.Reason, "/pools/" + name, c.Message})
		} else if problem := p.ListProblem(); problem != "" {
			alerts = append(alerts, alert{"Pool " + name + " cannot read its list", "/pools/" + name, problem})
		}
	}
	return alerts
}

// deliveryAlerts returns the receivers whose latest delivery failed. It reads only the last week of the
// timeline, so that the alert for a receiver that was removed eventually disappears.
func (r *request) deliveryAlerts() (alerts []alert) {
	const page = "/activity?action=" + client.ActionNotification
	var timeline client.ActivityPage
	if r.get("/v1"+page+"&since=7d&limit=1000", &timeline) != nil {
		return nil
	}
	seen := map[string]bool{}
	for _, e := range timeline.Entries {
		if !seen[e.Receiver] && e.Outcome == client.SyncFailed {
			alerts = append(alerts, alert{"Notifications to " + e.Receiver + " are failing", page, e.Message})
		}
		seen[e.Receiver] = true
	}
	return alerts
}
