package server

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

type lastCandidate struct{ lease.Candidate }

func (l *lastCandidate) Put(c lease.Candidate) { l.Candidate = c }
func (l *lastCandidate) Remove(string)         { l.Candidate = lease.Candidate{} }
func (*lastCandidate) Synced()                 {}

func TestBulkMemberFollowsTheProberUntilItsStatusHasAVerdict(t *testing.T) {
	elector := &lastCandidate{}
	f := newFleet(elector)
	member := &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "vendor-1", UID: "1", Labels: map[string]string{crawl.LabelPool: "vendor", crawl.LabelBulk: "true"}},
		Spec:       crawl.ProxySpec{Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: "a.example", Port: 80}},
	}
	publish := func(namespace, verdict string) {
		verdicts := probestate.Verdicts{}
		verdicts.Set(member, verdict)
		f.setVerdicts(&corev1.Secret{Data: verdicts.Data(), ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: probestate.VerdictsName("vendor"), Labels: map[string]string{probestate.LabelVerdicts: "true"},
		}}, true)
	}
	setHealthy := func(status metav1.ConditionStatus) {
		member = member.DeepCopy()
		member.Status.Conditions = []metav1.Condition{{Type: crawl.ConditionHealthy, Status: status}}
		f.put(member)
	}
	for _, step := range []struct {
		name     string
		do       func()
		leasable bool
	}{
		{"created", func() { f.put(member) }, false},
		{"passed in another namespace", func() { publish("other", probestate.Passed) }, false},
		{"passed", func() { publish("ns", probestate.Passed) }, true},
		{"namespace lost", func() { f.setLost([]string{"ns"}) }, false},
		{"changed while lost", func() { f.put(member) }, false},
		{"another namespace lost instead", func() { f.setLost([]string{"other"}) }, true},
		{"failed", func() { publish("ns", "Dead") }, false},
		{"passed with a leak", func() { publish("ns", "LeaksClientAddress") }, true},
		{"recovered", func() { publish("ns", probestate.Passed) }, true},
		{"first status", func() { setHealthy(metav1.ConditionUnknown) }, true},
		{"unhealthy status", func() { setHealthy(metav1.ConditionFalse) }, false},
	} {
		if step.do(); elector.Healthy != step.leasable || leasable(f.Get("1")) != step.leasable || step.leasable && elector.Host != "a.example" {
			t.Errorf("%s: candidate %+v, want leasable=%t", step.name, elector.Candidate, step.leasable)
		}
	}
}
