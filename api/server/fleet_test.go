package server

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/lease"
)

// observingElector is a fake candidateSink. During each call it records the phases that a reader of the fleet
// would see, or "blocked" if the fleet is locked.
type observingElector struct {
	fleet *fleet
	seen  []crawl.Phase
}

func (d *observingElector) Synced() {}

func (d *observingElector) Put(lease.Candidate) { d.observe() }

func (d *observingElector) Remove(string) { d.observe() }

func (d *observingElector) observe() {
	if !d.fleet.mu.TryRLock() {
		d.seen = append(d.seen, "blocked")
		return
	}
	defer d.fleet.mu.RUnlock()
	for _, p := range d.fleet.byName {
		d.seen = append(d.seen, p.Status.Phase)
	}
}

func TestFleetBlocksReadersWhileUpdatingTheDesk(t *testing.T) {
	d := &observingElector{}
	d.fleet = newFleet(d)
	draining := &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "demo", UID: "uid-demo"},
		Status:     crawl.ProxyStatus{Phase: crawl.PhaseDraining},
	}
	deleting, twin := draining.DeepCopy(), draining.DeepCopy()
	now := metav1.Now()
	deleting.DeletionTimestamp = &now
	twin.UID = "uid-twin"
	d.fleet.OnAdd(draining, true)
	d.fleet.OnUpdate(nil, deleting)
	d.fleet.OnAdd(twin, false) // the informer missed the deletion of the previous Proxy
	d.fleet.OnDelete(twin)
	want := []crawl.Phase{"blocked", "blocked", "blocked", "blocked", "blocked"}
	if diff := cmp.Diff(want, d.seen); diff != "" {
		t.Errorf("during desk updates, readers see (-want +got):\n%s", diff)
	}
	if p := d.fleet.named("crawl", "demo"); p != nil {
		t.Errorf("the deleted proxy is still listed: %s", p.UID)
	}
}

func TestCandidateVersionIsTheStatusSequence(t *testing.T) {
	p := &crawl.Proxy{Status: crawl.ProxyStatus{Sequence: 7}}
	if got := candidateOf(p).Version; got != 7 {
		t.Errorf("version %d, want the sequence of the status, 7", got)
	}
}

func TestAProxyOfALostNamespaceIsWithdrawnButNotRemoved(t *testing.T) {
	elector := &lastCandidate{}
	f := newFleet(elector)
	f.put(&crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "demo", UID: "uid-demo"},
		Status:     crawl.ProxyStatus{IP: "10.0.0.1", Conditions: []metav1.Condition{{Type: crawl.ConditionReady, Status: metav1.ConditionTrue}}},
	})

	want := elector.Candidate

	for _, lost := range [][]string{{"crawl"}, {"crawl", "other"}, nil} {
		f.setLost(lost)

		want.Healthy = lost == nil
		if diff := cmp.Diff(want, elector.Candidate); diff != "" {
			t.Errorf("with %q lost (-want +got):\n%s", lost, diff)
		}
	}
}
