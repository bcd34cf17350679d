package notify_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestAnUnhealthyProxyHasTheTimeOfItsNextProbe(t *testing.T) {
	daily := &crawl.HealthCheck{Interval: &metav1.Duration{Duration: 24 * time.Hour}}

	for _, tt := range []struct {
		check   *crawl.HealthCheck
		metered bool
		minutes time.Duration
		next    time.Time
		retry   string
	}{
		{check: daily, next: now.Add(30 * time.Second), retry: "at the next probe"},
		{check: daily, minutes: 5, next: now.Add(3 * time.Minute), retry: "at the next probe"},
		{check: daily, minutes: 60, next: now.Add(12 * time.Minute), retry: "at the next probe"},
		{retry: "at the next probe, within 30s"},
		{metered: true, retry: "at the next probe, within 20m0s"},
	} {
		conditions := notReady("Dead", "", tt.minutes)
		healthy := conditions[0]
		healthy.Type = crawl.ConditionHealthy

		pool := &crawl.ProxyPool{
			ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "vendor"},
			Status:     crawl.ProxyPoolStatus{DesiredReplicas: 1, Conditions: notReady(crawl.ReasonProxiesFailing, "", tt.minutes)},
		}
		if tt.metered {
			pool.Spec.Price = &crawl.PoolPrice{PerGB: "3"}
		}

		item := list(t, pool, &crawl.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "a", Labels: map[string]string{crawl.LabelPool: "vendor"}},
			Spec:       crawl.ProxySpec{HealthCheck: tt.check},
			Status:     crawl.ProxyStatus{Phase: crawl.PhaseUnhealthy, Conditions: append(conditions, healthy)},
		})[0]

		if !item.NextAttempt.Equal(tt.next) || item.Retry != tt.retry {
			t.Errorf("after %d minutes: next attempt %s, %q, want %s, %q", int(tt.minutes), item.NextAttempt, item.Retry, tt.next, tt.retry)
		}
	}
}
