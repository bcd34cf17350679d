package worker_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/internal/proxies/secrets"
	"example.com/fairlead/worker"
)

// fleet runs a worker and a prober for one namespace and one provider, which is
// named after the namespace.
type fleet struct {
	*world
	target  string
	metrics *prometheus.Registry
}

func newProcessFleet(t *testing.T) *fleet {
	w := newWorld(t)
	build := process.Builder(process.Options{ClusterID: w.cluster, Command: []string{os.Args[0], asProxy}})
	return newFleet(w, build, fmt.Sprintf("{stateDir: %q}", w.stateDir))
}

func newFleet(w *world, build provider.Builder, settings string) *fleet {
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w.t.Cleanup(target.Close)
	w.live = client.NewNamespacedClient(w.live, w.namespace)
	f := &fleet{w, target.URL, prometheus.NewRegistry()}
	path := filepath.Join(w.t.TempDir(), "providers.yaml")
	f.must(os.WriteFile(path, fmt.Appendf(nil, "providers: [{name: %s, type: test, test: %s}]", w.namespace, settings), 0o600))
	providers, err := provider.Load(path, map[string]provider.Builder{"test": build}, localtest.Quiet())
	f.must(err)
	metrics, err := worker.NewProviderMetrics(f.metrics)
	f.must(err)
	var running sync.WaitGroup
	running.Go(func() {
		if err := worker.Run(w.t.Context(), worker.Options{Temporal: w.temporal, Kubernetes: w.live, Providers: providers, ProviderMetrics: metrics, Log: localtest.Quiet()}); err != nil {
			w.t.Error(err)
		}
	})
	running.Go(func() {
		worker.Probe(w.t.Context(), worker.ProbeOptions{Cache: w.live, Signaller: w.signaller, DefaultURL: f.target, Log: localtest.Quiet()})
	})
	w.t.Cleanup(func() {
		running.Wait()
		f.must(w.live.DeleteAllOf(context.Background(), &crawl.Proxy{}))
	})
	return f
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) add(name string, spec crawl.ProxySpec) *crawl.Proxy {
	if spec.Endpoint == nil {
		spec.Provider = f.namespace
	}
	spec.HealthCheck = &crawl.HealthCheck{Interval: &metav1.Duration{Duration: time.Second}}
	spec.Replacement = cmp.Or(spec.Replacement, &crawl.Replacement{DrainTimeout: &metav1.Duration{}})
	p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
	f.create(p)
	f.wake(p)
	return p
}

func (f *fleet) wake(p *crawl.Proxy) { f.must(f.signaller.Changed(f.t.Context(), ref.Of(p))) }

func (f *fleet) patch(p *crawl.Proxy, patch string) {
	f.t.Helper()
	f.must(f.live.Patch(f.t.Context(), p, client.RawPatch(types.MergePatchType, []byte(patch)), client.FieldOwner("kubectl-patch")))
	f.wake(p)
}

// await reads p until its status is up to date and has the given Ready reason.
func (f *fleet) await(p *crawl.Proxy, reason string) {
	f.t.Helper()
	eventually.Sees(f.t, p.Name+" has reason "+reason, 3*time.Minute, func() (bool, string) {
		f.must(f.live.Get(f.t.Context(), client.ObjectKeyFromObject(p), p))
		versions, err := secrets.Versions(f.t.Context(), f.live, p)
		f.must(err)
		c := p.Status.Condition(crawl.ConditionReady)
		return c != nil && c.Reason == reason && p.Status.ObservedInputs == p.Inputs(versions), fmt.Sprintf("%+v", p.Status)
	})
}

func (f *fleet) awaitEvent(kind, message string) {
	f.t.Helper()
	eventually.Until(f.t, "an Event says "+message, func() bool {
		var list corev1.EventList
		f.must(f.live.List(f.t.Context(), &list))
		return slices.ContainsFunc(list.Items, func(e corev1.Event) bool { return e.Type == kind && strings.Contains(e.Message, message) })
	})
}

func (f *fleet) remove(p *crawl.Proxy) {
	f.t.Helper()
	f.must(f.live.Delete(f.t.Context(), p))
	f.wake(p)
	eventually.Within(f.t, p.Name+" is deleted", 3*time.Minute, func() bool {
		return apierrors.IsNotFound(f.live.Get(f.t.Context(), client.ObjectKeyFromObject(p), &crawl.Proxy{}))
	})
}

// setLogin creates or updates the Secret "login".
func (f *fleet) setLogin(password string) *crawl.LocalSecretRef {
	s := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "login", Labels: map[string]string{crawl.LabelCloudInit: "true"}},
		StringData: map[string]string{"username": "ann", "password": password},
	}
	f.must(client.IgnoreAlreadyExists(f.live.Create(f.t.Context(), s.DeepCopy())))
	f.must(f.live.Update(f.t.Context(), s))
	return &crawl.LocalSecretRef{Name: s.Name}
}

// fetch sends a request through p with the login that a lease would carry.
func (f *fleet) fetch(p *crawl.Proxy, wantPassword string) {
	f.t.Helper()
	login, err := secrets.ForInstance(f.t.Context(), f.live, p)
	f.must(err)
	proxy := &url.URL{Scheme: "http", Host: fmt.Sprintf("%s:%d", p.Status.IP, p.Status.Port), User: url.UserPassword(login.Username, login.Password)}
	resp, err := (&http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy), DisableKeepAlives: true}}).Get(f.target)
	f.must(err)
	f.must(resp.Body.Close())
	if resp.StatusCode != http.StatusOK || login.Password != wantPassword || login.Version != p.Status.CredentialsVersion {
		f.t.Errorf("%s: %s with login %+v, want password %q", p.Name, resp.Status, login, wantPassword)
	}
}
