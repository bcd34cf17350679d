package pool

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// aged is like managed, on a provider of the given type. The name of each member starts with its age.
func aged(providerType, members string) *snapshot {
	s := managed(1, 1, 0, members)
	s.providerType = func(string) string { return providerType }
	for i := range s.members {
		m := &s.members[i]
		text, _, _ := strings.Cut(m.Name, "-")
		age, _ := time.ParseDuration(text)
		m.CreationTimestamp = metav1.NewTime(s.now.Add(-age))
		m.Status.Conditions = append(m.Status.Conditions,
			metav1.Condition{Type: crawl.ConditionProvisioned, Status: metav1.ConditionTrue, LastTransitionTime: m.CreationTimestamp})
	}
	return s
}

func TestRemovalOrderFollowsTheBillingPeriod(t *testing.T) {
	const members = "5m 59m 56m-busy 3h56m 42m-busy 41m 10m-unhealthy"
	for providerType, want := range map[string]string{
		"hetzner": "10m-unhealthy 3h56m 41m 42m-busy 5m 59m 56m-busy",
		"gcp":     "10m-unhealthy 5m 41m 59m 3h56m 42m-busy 56m-busy",
	} {
		var got []string
		for _, m := range aged(providerType, members).byRemovalOrder() {
			got = append(got, m.Name)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: order = %v, want %s", providerType, got, want)
		}
	}
}

func TestStatusWarnsAboutWastedHours(t *testing.T) {
	for providerType, want := range map[string]string{
		"hetzner": "; warning: the provider bills each started 1h, so autoscale.idleAfter 10m costs 1h after a short burst (use 55m)",
		"gcp":     "",
	} {
		s := aged(providerType, "5m")
		s.pool.Spec.Autoscale = &crawl.PoolAutoscale{Max: 3}
		if c := s.status(s.plan(), nil).Conditions[0]; c.Reason != reasonReady || c.Message != "1 of 1 proxies are Ready"+want {
			t.Errorf("%s: Ready = %s: %s", providerType, c.Reason, c.Message)
		}
	}
}
