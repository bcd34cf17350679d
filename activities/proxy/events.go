package proxy

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/events"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/providertype"
	"example.com/fairlead/temporal/wire"
)

// Reasons of Events.
const (
	eventCreated       = "Created"
	eventDraining      = "Draining"
	eventReplacing     = "Replacing"
	eventQuota         = "QuotaExceeded"
	eventBudget        = "CreationBudget"
	eventFailed        = "Failed"
	eventUnavailable   = "WaitingForProvider"
	eventWrongCluster  = "WrongCluster"
	eventHealthy       = "Healthy"
	eventUnhealthy     = "Unhealthy"
	eventAbandoned     = "Abandoned"
	eventDeleted       = "Deleted"
	eventBanned        = "Banned"
	eventSameAddress   = "SameAddress"
	eventIgnored       = "IgnoredFields"
	eventRestored      = "Restored"
	eventLoginNotSaved = "LoginNotSaved"
)

// eventStates lists the states of a Proxy that are reported with an Event. The Event is sent when the Proxy enters
// the state, and again if the cause of the state changes.
var eventStates = []struct {
	kind, reason, description string
	in                        func(phase crawl.Phase, reason string) bool
}{
	{corev1.EventTypeNormal, eventDraining, "waiting for active leases to end", func(phase crawl.Phase, _ string) bool { return phase == crawl.PhaseDraining }},
	{corev1.EventTypeNormal, eventReplacing, "replacing the instance", func(phase crawl.Phase, reason string) bool {
		// Check the reason too, because the Event's message must say why the instance is replaced. With another
		// reason, the status message describes something else, such as a provider error during the replacement.
		return phase == crawl.PhaseReplacing && reason == wire.ReasonReplacing
	}},
	{corev1.EventTypeNormal, wire.ReasonReplacementPending, "replacement is queued", reasonIs(wire.ReasonReplacementPending)},
	{corev1.EventTypeWarning, eventBanned, "ban limit reached", reasonIs(wire.ReasonBanned)},
	{corev1.EventTypeWarning, eventSameAddress, "the proxy remains in service", reasonIs(wire.ReasonSameAddress)},
	{corev1.EventTypeWarning, wire.ReasonNeverHealthy, "the instance is not replaced", reasonIs(wire.ReasonNeverHealthy)},
	{corev1.EventTypeWarning, wire.ReasonNoAddress, "still waiting for the instance", reasonIs(wire.ReasonNoAddress)},
	{corev1.EventTypeWarning, eventQuota, "out of quota or capacity", reasonIs(wire.ReasonQuota)},
	{corev1.EventTypeWarning, wire.ReasonNoCapacity, "cannot create the instance", reasonIs(wire.ReasonNoCapacity)},
	{corev1.EventTypeWarning, eventBudget, "recreation is delayed", reasonIs(wire.ReasonBudget)},
	{corev1.EventTypeWarning, eventUnavailable, "provider unavailable", reasonIs(wire.ReasonUnavailable)},
	{corev1.EventTypeWarning, eventWrongCluster, "reconciliation is suspended", reasonIs(wire.ReasonWrongCluster)},
	{corev1.EventTypeWarning, eventFailed, "not retrying until the configuration changes", reasonIs(wire.ReasonPermanent, wire.ReasonCloudInit, wire.ReasonCredentials)},
}

func reasonIs(reasons ...string) func(crawl.Phase, string) bool {
	return func(_ crawl.Phase, reason string) bool { return slices.Contains(reasons, reason) }
}

// statusEvents returns the Events for a status update.
func statusEvents(old, now *crawl.ProxyStatus) []events.Event {
	var out []events.Event
	if e := runningInstance(now); e != nil && (runningInstance(old) == nil || runningInstance(old).Incarnation != e.Incarnation) {
		out = append(out, events.Normal(eventCreated, fmt.Sprintf("%s is running at %s:%d", describeInstance(fromRecord(*e)), now.IP, now.Port)))
	}
	was, is := provisioned(old), provisioned(now)
	for _, e := range eventStates {
		if !e.in(now.Phase, is.Reason) || e.in(old.Phase, was.Reason) && (is.Message == "" || sameCause(old, now)) {
			continue
		}
		out = append(out, events.Event{Kind: e.kind, Reason: e.reason, Message: text.Joined(e.description, is.Message)})
	}
	return append(out, healthEvents(old, now)...)
}

// sameCause reports whether the Provisioned conditions of two statuses have the same cause. It ignores the text of
// their messages, which can differ between Fairlead versions or contain per-request details. Instead it compares
// MessageHash, which covers a message's identifier and arguments but not its wording.
//
// A message that is a verbatim error has no hash. If neither status has a hash, the cause is the same if all of
// these are unchanged: the reason, ObservedInputs (a hash of the Proxy's generation, annotations and Secret
// versions), and the instance's provider and place (its zone or host).
func sameCause(old, now *crawl.ProxyStatus) bool {
	if old.MessageHash != "" || now.MessageHash != "" {
		return old.MessageHash == now.MessageHash
	}
	was, is := old.Current(), now.Current()
	moved := was != nil && is != nil && (was.Provider != is.Provider || was.Place != is.Place)
	return !moved && provisioned(old).Reason == provisioned(now).Reason && old.ObservedInputs == now.ObservedInputs
}

// specEvents returns up to three Events. The first reports that the Proxy was restored from a backup and has just
// adopted the original Proxy's instance. The others, sent once per generation, list the spec fields that the
// Proxy's mode or provider ignores, and those that waste paid time.
func (a *Objects) specEvents(p *crawl.Proxy, old *crawl.ProxyStatus) []events.Event {
	var out []events.Event
	if p.Status.InstanceUID != "" && old.InstanceUID == "" {
		out = append(out, events.Normal(eventRestored, "adopted the instance of the original Proxy, UID "+p.Status.InstanceUID))
	}
	if old.ObservedGeneration == p.Status.ObservedGeneration || !p.DeletionTimestamp.IsZero() {
		return out
	}
	ignoredBy := "mode External"

	ignored := IgnoredByMode(p)
	if p.Spec.Mode != crawl.ModeExternal && a.Providers != nil {
		if prov, err := a.Providers.Get(p.Spec.Provider); err == nil {
			ignoredBy = "provider " + p.Spec.Provider
			ignored = IgnoredByProvider(p, prov)
		}
	}
	if len(ignored) > 0 {
		out = append(out, events.Warning(eventIgnored, ignoredBy+" does not use spec."+strings.Join(ignored, ", spec.")))
	}
	return append(out, a.billingEvents(p)...)
}

// billingEvents warns about a maxAge that wastes paid time. A pool warns for all of its members.
func (a *Objects) billingEvents(p *crawl.Proxy) []events.Event {
	r := p.Spec.Replacement
	if r == nil || p.Spec.Mode == crawl.ModeExternal || p.Labels[crawl.LabelPool] != "" {
		return nil
	}

	if warning := providertype.BillingOf(a.Providers.Type(p.Spec.Provider)).Warning(crawl.DurationOr(r.MaxAge, 0), 0); warning != "" {
		return []events.Event{events.Warning(providertype.BillingEventReason, warning)}
	}
	return nil
}

// runningInstance returns the current instance if it is provisioned, or else nil.
func runningInstance(s *crawl.ProxyStatus) *crawl.InstanceRecord {
	if !s.IsTrue(crawl.ConditionProvisioned) {
		return nil
	}
	return s.Current()
}

func provisioned(s *crawl.ProxyStatus) metav1.Condition {
	if c := s.Condition(crawl.ConditionProvisioned); c != nil {
		return *c
	}
	return metav1.Condition{}
}

// warnings lists reasons of the Healthy condition. A change to one of these reasons causes a Warning Event, even
// if the condition's status is unchanged.
var warnings = []string{wire.ReasonLeaksClient, crawl.ReasonInvalidHealthCheck}

// healthEvents returns the Event, if any, for a change of the Healthy condition.
func healthEvents(old, now *crawl.ProxyStatus) []events.Event {
	was, is := old.Condition(crawl.ConditionHealthy), now.Condition(crawl.ConditionHealthy)
	switch {
	case is != nil && slices.Contains(warnings, is.Reason) && (was == nil || was.Reason != is.Reason):
		return []events.Event{events.Warning(is.Reason, is.Message)}
	case is == nil || was != nil && was.Status == is.Status:
		return nil
	case is.Status == metav1.ConditionTrue:
		return []events.Event{events.Normal(eventHealthy, text.Joined("health check passed", is.Message))}
	case is.Status == metav1.ConditionFalse:
		return []events.Event{events.Warning(eventUnhealthy, text.Joined("health check failed: "+is.Reason, is.Message))}
	}
	return nil
}

// releaseEvent returns the Event for the removal of the finalizer.
func releaseEvent(abandoned []wire.Abandoned) events.Event {
	if len(abandoned) == 0 {
		return events.Normal(eventDeleted, "all instances were deleted")
	}
	var left []string
	for _, a := range abandoned {
		description := describeInstance(a.Entry)
		if a.Marked {
			description += " (unreachable and still labelled as managed, so the orphan sweep will delete it)"
		}
		left = append(left, description)
	}
	return events.Warning(eventAbandoned, "not deleted because of the annotation "+crawl.AnnotationSkipCleanup+": "+strings.Join(left, ", "))
}

func describeInstance(e wire.Entry) string {
	description := fmt.Sprintf("%s (incarnation %d) on %s", e.Name, e.Incarnation, e.Provider)
	if e.Place != "" {
		description += " at " + e.Place
	}
	return description
}
