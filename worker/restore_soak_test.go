//go:build soak

package worker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/sweep"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

func TestSoakRestoredProxyKeepsItsInstance(t *testing.T) {
	t.Parallel()
	f := newProcessFleet(t)
	metrics, err := sweep.NewMetrics(prometheus.NewRegistry())
	f.must(err)
	gc := sweep.Provider{
		Name: f.namespace, Provider: f.processProvider(f.cluster, 0), Cache: f.live, Live: f.live, Workflows: f.signaller,
		Orphans: sweep.Orphans{Mode: sweep.Delete}, Metrics: metrics, Log: localtest.Quiet(),
	}
	restore := func(backup *crawl.Proxy, name string, withStatus bool) *crawl.Proxy {
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Name: name, Finalizers: backup.Finalizers}, Spec: *backup.Spec.DeepCopy()}
		f.create(p)
		if withStatus {
			p.Status = *backup.Status.DeepCopy()
			f.must(f.live.Status().Update(t.Context(), p))
		}
		f.patch(p, `{"spec":{"maxLeases":3}}`) // Makes the copied status out of date.
		f.await(p, "Ready")
		return p
	}
	for _, withStatus := range []bool{true, false} {
		original := f.add(fmt.Sprint("status-", withStatus), crawl.ProxySpec{AuthSecretRef: f.setLogin("first")})
		f.await(original, "Ready")
		backup := original.DeepCopy()
		f.must(f.temporal.TerminateWorkflow(t.Context(), wire.ProxyID(ref.Of(original)), "", "test"))
		f.must(f.live.Delete(t.Context(), original))
		f.must(f.live.Patch(t.Context(), original, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))

		clone := restore(backup, "clone", withStatus)
		if clone.Status.Current().Name != provider.InstanceName(string(clone.UID)) {
			t.Errorf("a copy under another name adopted %+v", clone.Status.Instances)
		}
		f.remove(clone)

		p := restore(backup, backup.Name, withStatus)
		if !withStatus { // only the status names the workflow
			backup.Status.Instances[0].Workflow = ""
		}

		entry := p.Status.Current()
		if p.Status.IP != backup.Status.IP || *entry != *backup.Status.Current() {
			t.Fatalf("restored %+v\nfrom %+v", p.Status, backup.Status)
		}
		f.patch(p, `{"metadata":{"annotations":null}}`) // earlier releases did not set the origin annotation
		// A sweep leaves the annotation to the next one if the workflow writes the status meanwhile.
		var swept wire.Sweep
		eventually.Until(t, "a sweep records the origin", func() bool {
			swept, err = gc.Sweep(t.Context(), wire.SweepInput{})
			f.must(err)
			f.must(f.live.Get(t.Context(), client.ObjectKeyFromObject(p), p))
			return p.Annotations[crawl.AnnotationOrigin] != ""
		})
		f.wake(p)
		f.await(p, "Ready")
		if got, want := p.Annotations[crawl.AnnotationOrigin], backup.Annotations[crawl.AnnotationOrigin]; got != want || !strings.Contains(got, f.cluster) {
			t.Errorf("the origin after a sweep is %q, want %q", got, want)
		}
		outcome, err := gc.DeleteOrphan(t.Context(), wire.OrphanInput{Suspect: wire.Suspect{Place: entry.Place, Name: entry.Name, Incarnation: entry.Incarnation, UID: string(backup.UID)}})
		if err != nil || len(swept.Suspects) > 0 || !strings.Contains(outcome.Reason, "restored") {
			t.Errorf("suspects %v, outcome %+v, error %v", swept.Suspects, outcome, err)
		}
		f.fetch(p, "first")

		f.setLogin("second")
		f.wake(p)
		f.await(p, "Ready")
		f.fetch(p, "second")
		f.remove(p)
	}
	if left, err := gc.Provider.List(t.Context()); err != nil || len(left.Instances) > 0 {
		t.Errorf("instances left: %+v, %v", left, err)
	}
}
