package worker_test

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/wire"
)

func TestSecretRotationReplacesOneProxyAtATime(t *testing.T) {
	t.Parallel()
	f := newProcessFleet(t)
	login := f.setLogin("first")
	var proxies []*crawl.Proxy
	for i := range 3 {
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
