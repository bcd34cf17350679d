package proxy

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/events"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// statusWith returns a status with this phase and Provisioned condition.
func statusWith(phase crawl.Phase, status metav1.ConditionStatus, reason, message string, edits ...func(*crawl.ProxyStatus)) crawl.ProxyStatus {
	s := crawl.ProxyStatus{
		Phase:     phase,
		Instances: []crawl.InstanceRecord{{Provider: "process", Place: "/a", Name: "proxy-x", Incarnation: 2}},
		Conditions: []metav1.Condition{
			{Type: crawl.ConditionProvisioned, Status: status, Reason: reason, Message: message},
			{Type: crawl.ConditionHealthy, Status: metav1.ConditionUnknown, Reason: wire.ReasonNotProbed},
		},
	}
	for _, e := range edits {
		e(&s)
	}
	return s
}

func incarnation(n int64) func(*crawl.ProxyStatus) {
	return func(s *crawl.ProxyStatus) { s.Instances[0].Incarnation = n }
}

func messageHash(hash string) func(*crawl.ProxyStatus) {
	return func(s *crawl.ProxyStatus) { s.MessageHash = hash }
}

func verdict(status metav1.ConditionStatus, reason, message string) func(*crawl.ProxyStatus) {
	return func(s *crawl.ProxyStatus) {
		s.Conditions[1].Status, s.Conditions[1].Reason, s.Conditions[1].Message = status, reason, message
	}
}

func TestEvents(t *testing.T) {
	const yes, no = metav1.ConditionTrue, metav1.ConditionFalse
	at := func(s *crawl.ProxyStatus) { s.IP, s.Port = "127.64.0.1", 3128 }
	inZoneB := func(s *crawl.ProxyStatus) { s.Instances[0].Place = "zone-b" }
	edited := func(s *crawl.ProxyStatus) { s.ObservedInputs = "edited" }
	creating := statusWith(crawl.PhaseProvisioning, no, wire.ReasonProvisioning, "creating proxy-x")
	up := statusWith(crawl.PhaseProvisioning, yes, wire.ReasonCreated, "", at)
	ready := statusWith(crawl.PhaseReady, yes, wire.ReasonCreated, "", at, verdict(yes, "Healthy", ""))
	unhealthy := statusWith(crawl.PhaseUnhealthy, yes, wire.ReasonCreated, "", at, verdict(no, "Dead", "connection refused"))
	draining := statusWith(crawl.PhaseDraining, yes, wire.ReasonDraining, "the spec changed", at, verdict(yes, "Healthy", ""))
	replacing := statusWith(crawl.PhaseReplacing, no, wire.ReasonReplacing, "the spec changed", messageHash("changed"), verdict(yes, "Healthy", ""))
	quota := statusWith(crawl.PhaseWaiting, no, wire.ReasonQuota, "no capacity in zone-a")
	const bans, again, sameAddress = "127.64.0.1 was banned: 5 reports within 10m0s", "the provider gave 127.64.0.1 again", "the provider gives the same address again"
	banned := statusWith(crawl.PhaseDraining, yes, wire.ReasonBanned, bans, at, verdict(yes, "Healthy", ""))
	bannedReplacing := statusWith(crawl.PhaseReplacing, no, wire.ReasonBanned, bans)
	same := statusWith(crawl.PhaseReady, yes, wire.ReasonSameAddress, sameAddress, at, verdict(yes, "Healthy", ""))
	external := crawl.ProxyStatus{Phase: crawl.PhaseProvisioning, Conditions: []metav1.Condition{
		{Type: crawl.ConditionProvisioned, Status: yes, Reason: wire.ReasonExternal},
	}}
	normal, warning := events.Normal, events.Warning
	tests := []struct {
		name     string
		old, now crawl.ProxyStatus
		want     []events.Event
	}{
		{"the first status causes no Event", crawl.ProxyStatus{}, creating, nil},
		{"the instance is up", creating, up, []events.Event{normal("Created", "proxy-x (incarnation 2) on process at /a is running at 127.64.0.1:3128")}},
		{"the instance becomes healthy", up, ready, []events.Event{normal("Healthy", "health check passed")}},
		{"created and healthy at once", creating, ready, []events.Event{
			normal("Created", "proxy-x (incarnation 2) on process at /a is running at 127.64.0.1:3128"), normal("Healthy", "health check passed"),
		}},
		{"nothing new", ready, ready, nil},
		{"another latency", ready, statusWith(crawl.PhaseReady, yes, wire.ReasonCreated, "", at, verdict(yes, "Slow", "900 ms")), nil},
		{"a transient provider error", ready, statusWith(crawl.PhaseReady, yes, wire.ReasonTransient, "timeout", at, verdict(yes, "Healthy", "")), nil},
		{"probes fail", ready, unhealthy, []events.Event{warning("Unhealthy", "health check failed: Dead: connection refused")}},
		{"probes fail from the start", up, unhealthy, []events.Event{warning("Unhealthy", "health check failed: Dead: connection refused")}},
		{"they fail in another way", unhealthy, statusWith(crawl.PhaseUnhealthy, yes, wire.ReasonCreated, "", at, verdict(no, "AuthenticationRequired", "")), nil},
		{"health check passed again", unhealthy, ready, []events.Event{normal("Healthy", "health check passed")}},
		{"draining starts", ready, draining, []events.Event{normal("Draining", "waiting for active leases to end: the spec changed")}},
		{"replacement starts after the drain", draining, replacing, []events.Event{normal("Replacing", "replacing the instance: the spec changed")}},
		{"the deletion continues", replacing, statusWith(crawl.PhaseReplacing, no, wire.ReasonReplacing, ""), nil},
		{"its deletion is refused", replacing, statusWith(crawl.PhaseReplacing, no, wire.ReasonTransient, "timeout"), nil},
		{"a replacement for a different cause", replacing, statusWith(crawl.PhaseReplacing, no, wire.ReasonReplacing, "the placement changed", messageHash("moved")), []events.Event{
			normal("Replacing", "replacing the instance: the placement changed"),
		}},
		{"the next one is up", ready, statusWith(crawl.PhaseProvisioning, yes, wire.ReasonCreated, "", at, incarnation(9)), []events.Event{
			normal("Created", "proxy-x (incarnation 9) on process at /a is running at 127.64.0.1:3128"),
		}},
		{"out of quota or capacity", creating, quota, []events.Event{warning("QuotaExceeded", "out of quota or capacity: no capacity in zone-a")}},
		{"still out of quota", quota, quota, nil},
		{"out of quota in another zone", quota, statusWith(crawl.PhaseWaiting, no, wire.ReasonQuota, "no capacity in zone-b", inZoneB), []events.Event{
			warning("QuotaExceeded", "out of quota or capacity: no capacity in zone-b"),
		}},
		{"a reworded message with the same hash", replacing, statusWith(crawl.PhaseReplacing, no, wire.ReasonReplacing, "the spec was edited", messageHash("changed")), nil},
		{"a provider error with different details", quota, statusWith(crawl.PhaseWaiting, no, wire.ReasonQuota, "no capacity in zone-a (request 2)"), nil},
		{"the same provider error after an edit", quota, statusWith(crawl.PhaseWaiting, no, wire.ReasonQuota, "no capacity in zone-a", edited), []events.Event{
			warning("QuotaExceeded", "out of quota or capacity: no capacity in zone-a"),
		}},
		{"a failure with another reason", statusWith(crawl.PhaseFailed, no, wire.ReasonCloudInit, "no Secret x"), statusWith(crawl.PhaseFailed, no, wire.ReasonCredentials, "no Secret x"), []events.Event{
			warning("Failed", "not retrying until the configuration changes: no Secret x"),
		}},
		{"too many were lost", ready, statusWith(crawl.PhaseWaiting, no, wire.ReasonBudget, "the next at noon"), []events.Event{
			warning("CreationBudget", "recreation is delayed: the next at noon"),
		}},
		{"provider unavailable", creating, statusWith(crawl.PhaseWaiting, no, wire.ReasonUnavailable, "is it in the providers file?"), []events.Event{
			warning("WaitingForProvider", "provider unavailable: is it in the providers file?"),
		}},
		{"provider unavailable during deletion", ready, statusWith(crawl.PhaseDeleting, no, wire.ReasonUnavailable, "is it in the providers file?"), []events.Event{
			warning("WaitingForProvider", "provider unavailable: is it in the providers file?"),
		}},
		{"another cluster", ready, statusWith(crawl.PhaseWaiting, yes, wire.ReasonWrongCluster, "this is c2", at), []events.Event{
			warning("WrongCluster", "reconciliation is suspended: this is c2"),
		}},
		{"a permanent failure", creating, statusWith(crawl.PhaseFailed, no, wire.ReasonPermanent, "no such image"), []events.Event{
			warning("Failed", "not retrying until the configuration changes: no such image"),
		}},
		{"a Secret that is missing while the instance serves", ready, statusWith(crawl.PhaseReady, yes, wire.ReasonCloudInit, "no Secret x", at, verdict(yes, "Healthy", "")), []events.Event{
			warning("Failed", "not retrying until the configuration changes: no Secret x"),
		}},
		{"the address was banned, and drains", ready, banned, []events.Event{
			normal("Draining", "waiting for active leases to end: "+bans), warning("Banned", "ban limit reached: "+bans),
		}},
		{"the banned instance is deleted", banned, bannedReplacing, nil},
		{"an unhealthy banned instance is replaced without a drain", unhealthy, bannedReplacing, []events.Event{warning("Banned", "ban limit reached: "+bans)}},
		{"the next one has the same address", creating, statusWith(crawl.PhaseReplacing, no, wire.ReasonBanned, again), []events.Event{warning("Banned", "ban limit reached: "+again)}},
		{"the same address is finally accepted", up, same, []events.Event{warning("SameAddress", "the proxy remains in service: "+sameAddress), normal("Healthy", "health check passed")}},
		{"the same address is reported once", same, same, nil},
		{"an External proxy was banned", external, statusWith(crawl.PhaseProvisioning, yes, wire.ReasonBanned, bans, func(s *crawl.ProxyStatus) { s.Instances = nil }), []events.Event{
			warning("Banned", "ban limit reached: "+bans),
		}},
		{"an External proxy has no Created Event", crawl.ProxyStatus{}, external, nil},
		{"a deleted instance has no Created Event", ready, statusWith(crawl.PhaseDeleting, no, wire.ReasonDeleting, "deleting proxy-x"), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, statusEvents(&tt.old, &tt.now)); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
		})
	}
}

func TestReleaseEvent(t *testing.T) {
	gone := events.Normal("Deleted", "all instances were deleted")
	if diff := cmp.Diff(gone, releaseEvent(nil)); diff != "" {
		t.Errorf("with an empty ledger (-want +got):\n%s", diff)
	}
	left := events.Warning("Abandoned",
		"not deleted because of the annotation crawl.example.com/skip-cleanup: proxy-x (incarnation 1) on gcp at zone-a, proxy-x (incarnation 4) on squid (unreachable and still labelled as managed, so the orphan sweep will delete it)")
	ledger := []wire.Abandoned{
		{Entry: wire.Entry{Provider: "gcp", Place: "zone-a", Name: "proxy-x", Incarnation: 1}},
		{Entry: wire.Entry{Provider: "squid", Name: "proxy-x", Incarnation: 4}, Marked: true},
	}
	if diff := cmp.Diff(left, releaseEvent(ledger)); diff != "" {
		t.Errorf("with instances (-want +got):\n%s", diff)
	}
}
