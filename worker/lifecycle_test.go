package worker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/sweep"
	"example.com/fairlead/api/crawl/ref"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/wire"
)

func TestSecretRotationReplacesOneProxyAtATime(t *testing.T) {
	t.Parallel()
	f := newProcessFleet(t)
	login := f.setLogin("first")
	var proxies []*crawl.Proxy
	for i := range 4 {
		proxies = append(proxies, f.add(fmt.Sprint("p", i), crawl.ProxySpec{AuthSecretRef: login}))
	}
	for _, p := range proxies {
		f.await(p, "Ready")
	}

	t.Log("the first replacement never becomes Ready, so the others keep their login")
	// Let the first proxy take the only replacement turn now. Once the Secret changes, any proxy could take it.
	f.patch(proxies[0], `{"spec":{"port":3300,"replacement":{"drainTimeout":"1h"}}}`)
	f.await(proxies[0], wire.ReasonDraining)
	f.setLogin("second")
	f.patch(proxies[1], `{"spec":{"authSecretRef":null}}`)
	f.patch(proxies[0], `{"spec":{"healthCheck":{"bodyContains":"absent"},"replacement":{"drainTimeout":"0s"}}}`)
	for _, p := range proxies[1:] {
		f.wake(p)
		f.await(p, wire.ReasonReplacementPending)
		f.fetch(p, "first")
	}
	f.patch(proxies[1], `{"spec":{"authSecretRef":{"name":"login"}}}`)

	t.Log("after the fix, one proxy is unavailable at a time")
	watch, err := localtest.Client(t, localtest.ControlPlane(t)).Watch(t.Context(), &crawl.ProxyList{}, changesAfter(proxies[1]), client.InNamespace(f.namespace))
	f.must(err)
	defer time.AfterFunc(3*time.Minute, watch.Stop).Stop()
	defer watch.Stop()
	f.patch(proxies[0], `{"spec":{"healthCheck":{"bodyContains":null}}}`)
	unavailable, replaced := map[string]bool{}, map[string]bool{}
	for len(replaced) < len(proxies) {
		p, ok := (<-watch.ResultChan()).Object.(*crawl.Proxy)
		if !ok {
			t.Fatalf("the watch ended; replaced: %v", replaced)
		}
		delete(unavailable, p.Name)
		if !p.Status.IsTrue(crawl.ConditionReady) {
			unavailable[p.Name] = true
		} else if p.Status.Current().Incarnation > 1 {
			replaced[p.Name] = true
			f.fetch(p, "second")
		}
		if len(unavailable) > 1 {
			t.Fatalf("unavailable at once: %v", unavailable)
		}
	}
}

func TestRestoredProxyKeepsItsInstance(t *testing.T) {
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
		entry := p.Status.Current()
		if p.Status.IP != backup.Status.IP || *entry != *backup.Status.Current() {
			t.Fatalf("restored %+v\nfrom %+v", p.Status, backup.Status)
		}
		f.patch(p, `{"metadata":{"annotations":null}}`) // earlier releases did not set the origin annotation
		swept, err := gc.Sweep(t.Context(), wire.SweepInput{})
		f.must(err)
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

func TestIgnoredFieldsWarnAndReplaceNothing(t *testing.T) {
	t.Parallel()
	f := newProcessFleet(t)
	p := f.add("managed", crawl.ProxySpec{CloudInit: &crawl.CloudInit{UserData: "#cloud-config"}})
	f.await(p, "Ready")
	f.patch(p, `{"spec":{"cloudInit":{"userData":"#edited"},"gcp":{"machineType":"e2-micro"}}}`)
	f.await(p, "Ready")
	if got := p.Status.Current().Incarnation; got != 1 {
		t.Errorf("the edit created incarnation %d", got)
	}
	f.awaitEvent(corev1.EventTypeWarning, "does not use spec.cloudInit, spec.gcp")

	f.add("external", crawl.ProxySpec{
		Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: p.Status.IP}, Port: 9,
		Replacement: &crawl.Replacement{MaxAge: &metav1.Duration{Duration: time.Minute}},
	})
	f.awaitEvent(corev1.EventTypeWarning, "mode External does not use spec.port, spec.replacement.maxAge")

	f.patch(p, `{"metadata":{"annotations":{"crawl.example.com/replace":"1 too slow"}}}`)
	f.awaitEvent(corev1.EventTypeNormal, "requested by kubectl-patch: too slow")
}
