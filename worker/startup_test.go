package worker_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/provider/gcp"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

func newCloudFleet(t *testing.T) (*fleet, *gce.Emulator) {
	cloud, err := gce.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cloud.Close)
	w := newWorld(t)
	return newFleet(w, gcp.Builder(w.cluster), cloud.Settings()), cloud
}

func vmSpec(address crawl.Address) crawl.ProxySpec {
	return crawl.ProxySpec{
		GCP:         &crawl.GCPSettings{Zone: "europe-west1-b", MachineType: "e2-micro", Image: gce.Image, Address: address},
		Replacement: &crawl.Replacement{DrainTimeout: &metav1.Duration{}, UnhealthyAfter: &metav1.Duration{Duration: time.Second}},
	}
}

func TestUnreachableAndMisconfiguredVMsAreNotRebuilt(t *testing.T) {
	t.Parallel()
	f, cloud := newCloudFleet(t)
	unreachable := vmSpec("ephemeral") // The proxy listens on the wrong port, so probes fail as if a firewall blocked them.
	unreachable.Provider, unreachable.CloudInit = f.namespace, &crawl.CloudInit{UserData: "http_port 3129"}
	unreachable.HealthCheck = &crawl.HealthCheck{Interval: &metav1.Duration{Duration: time.Second}}
	member := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Name: "member", Labels: map[string]string{crawl.LabelPool: "new"}}, Spec: unreachable}
	misconfigured := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Name: "misconfigured"}, Spec: *unreachable.DeepCopy()}
	misconfigured.Spec.HealthCheck.CASecretRef = &crawl.LocalSecretRef{Name: "missing"}
	for _, p := range []*crawl.Proxy{member, misconfigured} {
		f.create(p)
		f.wake(p)
	}
	f.await(misconfigured, crawl.ReasonInvalidHealthCheck)
	f.await(member, crawl.ReasonNeverHealthy)
	f.awaitEvent(corev1.EventTypeWarning, "check the firewall")
	f.awaitEvent(corev1.EventTypeWarning, "healthCheck.caSecretRef")
	if inserts := cloud.Calls()["instances.insert"]; inserts != 2 || !member.Stalled() || !misconfigured.Stalled() {
		t.Errorf("%d inserts, want 2; the statuses are %+v and %+v", inserts, member.Status, misconfigured.Status)
	}
}

func TestEditsKeepAVMAndABanChangesItsStaticAddress(t *testing.T) {
	t.Parallel()
	f, cloud := newCloudFleet(t)
	spec := vmSpec("static")
	spec.Replacement.UnhealthyAfter = nil
	p := f.add("vm", spec)
	f.await(p, "Ready")
	address := p.Status.IP

	f.patch(p, `{"spec":{"maxLeases":50,"attributes":{"region":"eu"},"rotating":true,"healthCheck":{"timeout":"9s"}}}`)
	f.await(p, "Ready")
	if inserts := cloud.Calls()["instances.insert"]; inserts != 1 {
		t.Errorf("%d inserts after an edit, want 1", inserts)
	}

	f.patch(p, `{"metadata":{"annotations":{"`+crawl.AnnotationReplace+`":"bans/1/`+address+` banned"}}}`)
	if f.await(p, "Ready"); p.Status.IP == address || len(cloud.Resources()) != 2 {
		t.Errorf("after a ban of %s, the address is %s and the project has %v", address, p.Status.IP, cloud.Resources())
	}
	f.remove(p)
	if left := cloud.Resources(); len(left) > 0 {
		t.Errorf("resources = %v, want none", left)
	}
	// A signal that races with the end of a run makes Temporal drop the task that published. The workflow then
	// finds a status that it has no record of, and must check for inserts that another workflow may have sent.
	calls := cloud.Calls()
	if calls["zoneOperations.list"]+calls["regionOperations.list"] > 0 && !f.lostWorkflowTask(wire.ProxyID(ref.Of(p))) {
		t.Errorf("calls = %v, want no operation lists", calls)
	}
}

// lostWorkflowTask reports whether a workflow task failed or timed out, in any run of a workflow or of its children.
func (f *fleet) lostWorkflowTask(id string) bool {
	for run := ""; ; {
		history, err := historytest.Read(f.t.Context(), f.temporal, id, run)
		f.must(err)
		for _, e := range history.GetEvents() {
			if e.GetWorkflowTaskFailedEventAttributes() != nil || e.GetWorkflowTaskTimedOutEventAttributes() != nil {
				return true
			}

			if child := e.GetChildWorkflowExecutionStartedEventAttributes(); child != nil && f.lostWorkflowTask(child.GetWorkflowExecution().GetWorkflowId()) {
				return true
			}
		}
		run = history.GetEvents()[0].GetWorkflowExecutionStartedEventAttributes().GetContinuedExecutionRunId()
		if run == "" {
			return false
		}
	}
}
