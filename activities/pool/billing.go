package pool

import (
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/providertype"
)

const (
	// defaultIdleAfter repeats the autoscaler's default.
	defaultIdleAfter = 10 * time.Minute
	// unusedStep is the precision with which members are compared by paid time, so that leases decide between
	// members of about the same age.
	unusedStep = 5 * time.Minute
)

func (s *snapshot) billingPeriod(provider string) providertype.BillingPeriod {
	if s.providerType == nil {
		return 0
	}
	return providertype.BillingOf(s.providerType(provider))
}

// unusedTime returns the paid time that is lost if m is removed now, or 0 unless m is healthy. The status does not
// have the instance's creation time, so its age counts from when it began to run.
func (s *snapshot) unusedTime(m *crawl.Proxy) time.Duration {
	running := m.Status.Condition(crawl.ConditionProvisioned)
	if running == nil || !ready(m) || failing(m) {
		return 0
	}
	var drain time.Duration
	if s.usage[m.Name].leases > 0 {
		drain = m.DrainTimeout()
	}
	return s.billingPeriod(m.Spec.Provider).Unused(s.now.Sub(running.LastTransitionTime.Time), drain).Truncate(unusedStep)
}

// billingWarning describes the pool's settings that waste paid time, or returns "".
func (s *snapshot) billingWarning() string {
	var maxAge, idleAfter time.Duration
	spec := s.pool.Spec
	if r := spec.Template.Spec.Replacement; r != nil {
		maxAge = crawl.DurationOr(r.MaxAge, 0)
	}
	if a := spec.Autoscale; a != nil && a.Min < a.Max {
		idleAfter = crawl.DurationOr(a.IdleAfter, defaultIdleAfter)
	}
	return s.billingPeriod(spec.Template.Spec.Provider).Warning(maxAge, idleAfter)
}
