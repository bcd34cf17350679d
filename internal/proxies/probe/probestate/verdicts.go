package probestate

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

const (
	// LabelVerdicts marks the Secret that holds a pool's Verdicts.
	LabelVerdicts = "probe.crawl.example.com/verdicts"
	// Passed is the verdict on a healthy member of a pool. One that reveals its client's address has the verdict
	// wire.ReasonLeaksClient instead. Any other verdict is the reason for the probe's failure.
	Passed = "Healthy"

	// idLength is how many trailing characters of a UID identify a member. 20,000 such IDs take 260 KB.
	idLength = 12
)

// Verdicts map the IDs of a pool's members to their probe results. They cover only bulk members (the Proxies of a
// pool with a long proxy list, see Proxy.Bulk) whose status has no probe result yet. Such a member can wait a long
// time for its workflow to write the status, and a verdict makes it leasable in the meantime. Publishing verdicts
// takes one write per pool, whereas the statuses take one per member. Verdicts are not confidential: they are
// stored in a Secret only because every component already watches labeled Secrets.
type Verdicts map[string]string

// VerdictsName returns the name of the Secret that holds the Verdicts of a pool.
func VerdictsName(pool string) string { return pool + ".probe-verdicts" }

// AwaitsVerdict reports whether Verdicts apply to p: it is a bulk member, and its status has no probe result yet.
func AwaitsVerdict(p *crawl.Proxy) bool {
	if !p.Bulk() || p.Spec.Endpoint == nil {
		return false
	}
	c := p.Status.Condition(crawl.ConditionHealthy)
	return c == nil || c.Status == metav1.ConditionUnknown
}

// ParseVerdicts reads a Secret, which may be nil.
func ParseVerdicts(secret *corev1.Secret) Verdicts {
	v := Verdicts{}
	if secret == nil {
		return v
	}
	for verdict, ids := range secret.Data {
		for id := range strings.FieldsSeq(string(ids)) {
			v[id] = verdict
		}
	}
	return v
}

// Data returns the content of the Secret. Each key is a verdict, and its value lists the IDs of the members
// with that verdict, one per line.
func (v Verdicts) Data() map[string][]byte {
	data := map[string][]byte{}
	for _, id := range slices.Sorted(maps.Keys(v)) {
		data[v[id]] = append(data[v[id]], id+"\n"...)
	}
	return data
}

// Of returns the verdict on p, or "".
func (v Verdicts) Of(p *crawl.Proxy) string { return v[idOf(p)] }

// Set records a verdict on p.
func (v Verdicts) Set(p *crawl.Proxy, verdict string) { v[idOf(p)] = verdict }

// Apply returns a shallow copy of p with the status that its workflow will write for the verdict. If no verdict
// applies, it returns p itself.
func (v Verdicts) Apply(p *crawl.Proxy) *crawl.Proxy {
	verdict := v.Of(p)
	if verdict == "" || !AwaitsVerdict(p) {
		return p
	}
	predicted := *p
	phase, healthy := crawl.PhaseReady, metav1.Condition{Type: crawl.ConditionHealthy, Status: metav1.ConditionTrue, Reason: verdict}
	if verdict != Passed && verdict != wire.ReasonLeaksClient {
		phase, healthy.Status, healthy.Message = crawl.PhaseUnhealthy, metav1.ConditionFalse, "its probes fail with reason "+verdict
	}
	ready := healthy
	ready.Type = crawl.ConditionReady

	if phase == crawl.PhaseReady {
		ready.Reason = string(phase)
	}
	predicted.Status.Phase, predicted.Status.Conditions = phase, []metav1.Condition{healthy, ready}
	predicted.Status.IP, predicted.Status.Port = p.Spec.Endpoint.Host, p.Spec.Endpoint.Port
	return &predicted
}

func idOf(p *crawl.Proxy) string { return string(p.UID[max(0, len(p.UID)-idLength):]) }
