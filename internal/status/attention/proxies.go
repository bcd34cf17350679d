package attention

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

// Reasons of a pool's Ready condition.
var (
	inProgress = []string{"Scaling", "Progressing", "RollingUpdate", "Deleting"}
	// notOfMembers are failures of the pool itself.
	notOfMembers = []string{"WriteFailed", "ListUnavailable", "Deleting"}
)

// poolFindings judges a pool. stuck is the member that explains why it is not ready, or nil.
func poolFindings(p *crawl.ProxyPool, stuck *crawl.Proxy, now time.Time) []Finding {
	s := &p.Status
	if c := meta.FindStatusCondition(s.Conditions, crawl.ConditionListLoaded); c != nil && c.Status == metav1.ConditionFalse {
		return []Finding{{
			Type: PoolStalled, Active: true, Warning: s.ReadyReplicas > 0, Message: c.Message, Since: c.LastTransitionTime.Time,
			Retry: "when the list is next read", Remedy: "correct the list at its source, or give the pool another with `fairlead pool import`",
		}}
	}
	ready := meta.FindStatusCondition(s.Conditions, crawl.ConditionReady)
	if ready == nil {
		return nil
	}
	f := Finding{Type: PoolStalled, Active: ready.Status == metav1.ConditionFalse, Message: ready.Message, Since: notReadySince(s.Conditions)}
	if !f.Active && s.ReadyReplicas < s.DesiredReplicas {
		// A pool with a list stays Ready while it has one Ready member. Many lists always have a few dead entries, so
		// each quarter of the list is an episode of its own. Otherwise those entries would hide a later outage.
		f.Active, f.Warning, f.Grace, f.Episode = true, true, healingGrace, fmt.Sprint(4*s.ReadyReplicas/s.DesiredReplicas)
	}

	return explainPool(f, p, ready.Reason, stuck, now)
}

// explainPool completes the finding of a pool whose Ready condition has the given reason.
func explainPool(f Finding, p *crawl.ProxyPool, reason string, stuck *crawl.Proxy, now time.Time) []Finding {
	s := &p.Status
	ofMembers := stuck != nil && s.ReadyReplicas < s.DesiredReplicas && !slices.Contains(notOfMembers, reason)
	switch changing := slices.Contains(inProgress, reason); {
	case changing && !ofMembers:
		return nil
	case changing, reason == crawl.ReasonProxiesFailing && s.ReadyReplicas > 0:
		f.Grace = healingGrace
	}

	f.Retry = "when the pool or a member changes"

	f.Remedy = fmt.Sprintf("remove the cause; the console's page for pool %s/%s shows its events", p.Namespace, p.Name)

	// An operator chose this, so it is not a failure.
	if reason == crawl.ReasonAllExcluded {
		f.Warning = true
		f.Remedy = "include a proxy with `fairlead pool set " + p.Name + " --include`, import another list, or delete the pool"
	}

	if ofMembers {
		// The pool's own message is not rewritten when only its member's message changes, as it does with each attempt.
		member := proxyFinding(stuck, probe.IsMetered(p), now)
		f.Message = fmt.Sprintf("%d of %d proxies are Ready; %s is %s", s.ReadyReplicas, s.DesiredReplicas, stuck.Name, member.Message)
		f.Since, f.Retry, f.Workflow, f.Remedy = cmp.Or(f.Since, member.Since), member.Retry, member.Workflow, member.Remedy
		f.NextAttempt = member.NextAttempt
		f.Operation = member.Operation
	}
	return []Finding{f}
}

// isStuck reports whether a proxy is not ready because of an error, or has been starting for too long.
func isStuck(p *crawl.Proxy, now time.Time) bool {
	c := p.Status.Condition(crawl.ConditionReady)
	if c == nil || c.Status == metav1.ConditionTrue || c.Reason == wire.ReasonPaused || p.Retired() || !p.DeletionTimestamp.IsZero() {
		return false
	}
	return p.Stalled() || c.Reason == wire.ReasonTransient ||
		slices.Contains([]crawl.Phase{crawl.PhaseUnhealthy, crawl.PhaseFailed, crawl.PhaseWaiting}, p.Status.Phase) ||
		p.Status.Phase != crawl.PhaseDraining && now.Sub(c.LastTransitionTime.Time) > slowAfter
}

// explainsBetter prefers the member that will not recover by itself, and then the lowest name, which keeps the
// message stable.
func explainsBetter(p, than *crawl.Proxy) bool {
	if than == nil || p.Stalled() != than.Stalled() {
		return than == nil || p.Stalled()
	}
	return p.Name < than.Name
}

// proxyFinding describes a proxy for which isStuck is true. metered says whether its pool is.
func proxyFinding(p *crawl.Proxy, metered bool, now time.Time) Finding {
	c, name := p.Status.Condition(crawl.ConditionReady), p.Namespace+"/"+p.Name
	f := Finding{
		Type: ProxyFailing, Active: true, Warning: !p.Stalled() && p.Status.Phase != crawl.PhaseFailed, Grace: healingGrace, Since: c.LastTransitionTime.Time,
		Message: text.Joined(string(p.Status.Phase), cmp.Or(c.Message, c.Reason)), Remedy: "remove the cause; `fairlead status " + name + "` shows the proxy",
	}
	switch {
	case p.Stalled():
	case c.Reason == wire.ReasonBudget:
		f.Retry = "at the time in the message"
	case p.Status.Phase == crawl.PhaseFailed:
		f.Retry = "when the Proxy or its Secret changes"
	case p.Status.Phase == crawl.PhaseUnhealthy:
		f.Retry, f.NextAttempt = nextProbe(p, metered, now)
		f.Remedy = "remove the cause if it persists, and the next probe restores the proxy; `fairlead status " + name + "` shows it"
	default:
		f.Retry, f.Workflow = "within 5 minutes", wire.ProxyID(ref.Of(p))
	}

	// Once the instance runs, its operation has ended, and does not explain a failure.
	if provisioned := p.Status.Condition(crawl.ConditionProvisioned); provisioned != nil && provisioned.Status != metav1.ConditionTrue {
		f.Operation = p.Status.Operation
	}

	switch c.Reason {
	case wire.ReasonQuota:
		f.Remedy = "raise the provider's quota or capacity, or lower the number of proxies"
	case wire.ReasonNoCapacity:
		f.Remedy = "allow more zones or locations, or choose another machine type"
	}
	return f
}

// nextProbe returns when an unhealthy proxy is probed again. The time is zero if only the prober knows it.
func nextProbe(p *crawl.Proxy, metered bool, now time.Time) (retry string, at time.Time) {
	check := cmp.Or(p.Spec.HealthCheck, &crawl.HealthCheck{})
	interval := crawl.DurationOr(check.Interval, probe.DefaultInterval)

	switch c := p.Status.Condition(crawl.ConditionHealthy); {
	case metered && check.Interval == nil:
		interval = probe.SparingInterval
	case interval > probe.DefaultInterval && c != nil:
		return "at the next probe", probe.NextRetry(c.LastTransitionTime.Time, now, interval)
	}

	return "at the next probe, within " + interval.String(), time.Time{}
}

func providerFindings(h *crawl.ProviderHealth) []Finding {
	if h.Status.Ready != metav1.ConditionTrue && h.Status.Ready != metav1.ConditionFalse {
		return nil
	}
	f := Finding{
		Type: ProviderDown, Active: h.Status.Ready == metav1.ConditionFalse, Message: h.Status.Summary + " targets are ready",
		Warning: true, Retry: "at the next provider check", Remedy: "restore the target, or correct it with `fairlead provider set` or `fairlead provider add --replace-credential`; " +
			"with the chart, in the value providers or its Secret",
	}
	for _, t := range h.Status.Targets {
		if !t.Ready {
			f.Message += "; " + text.Joined(t.Name, cmp.Or(t.Message, t.Reason))
			// A provider that is merely full or outdated still runs its proxies. A pool that needs more has its own finding.
			f.Warning = f.Warning && slices.Contains([]string{"InstancesExhausted", "NoFreeAddress", "SoldOut", "ReplacementNeeded"}, t.Reason)
			f.Since = cmp.Or(f.Since, timeOf(t.LastTransitionTime))
		}
	}
	return []Finding{f}
}
