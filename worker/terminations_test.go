package worker_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kubernetes"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe/probestate"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
)

// No sweep runs, and every probe passes, so only the watch can notice the deletion.
func TestTerminatingPodIsWithdrawnAndReplaced(t *testing.T) {
	t.Parallel()

	w := newPodWorld(t)
	providers := w.providers(localtest.ControlPlane(t), fmt.Sprintf("{name: foreign, type: kubernetes, kubernetes: {namespace: %s, kubeconfig: %s}}",
		w.namespace, localtest.Kubeconfig(t, localtest.ControlPlane(t))))

	w.running.Go(func() {
		if err := worker.Run(t.Context(), worker.Options{Temporal: w.temporal, Kubernetes: w.live, Providers: providers, Log: localtest.Quiet()}); err != nil {
			t.Error(err)
		}
	})

	// The signals fail, as while Temporal is down.
	signals := make(chan wire.ProxyRef, 10)

	w.probe(providers, localtest.Quiet(), func(_ context.Context, key wire.ProxyRef) error {
		signals <- key

		return errors.New("unavailable")
	})

	evicted := w.createOn("own")
	forced := w.createOn("foreign")
	evictedPod := w.startPod(evicted, "")
	forcedPod := w.startPod(forced, "")

	began := time.Now()

	w.check(w.live.SubResource("eviction").Create(t.Context(), evictedPod, &policyv1.Eviction{}))
	w.check(w.live.Delete(t.Context(), forcedPod, client.GracePeriodSeconds(0)))

	withdrawn := func(key wire.ProxyRef) bool {
		r := probestate.Override(w.proxy(key))

		return r != nil && !r.Healthy && r.Reason == "Terminating"
	}
	eventually.Until(t, "both are withdrawn", func() bool { return withdrawn(evicted) && withdrawn(forced) })
	t.Log("withdrawn after", time.Since(began))

	w.check(w.signaller.Observed(t.Context(), <-signals))
	w.check(w.signaller.Observed(t.Context(), <-signals))
	w.startPod(forced, forcedPod.UID)
	t.Log("replaced after", time.Since(began))

	if !withdrawn(evicted) {
		t.Error("a passing probe restored the terminating pod")
	}

	w.check(w.live.Delete(t.Context(), evictedPod, client.GracePeriodSeconds(0)))
	w.startPod(evicted, evictedPod.UID)

	if len(signals) != 0 {
		t.Errorf("%d further signals, want one for each pod", len(signals))
	}
}

func TestForbiddenPodWatchWarns(t *testing.T) {
	t.Parallel()

	w := newPodWorld(t)
	warnings := &watchWarnings{}
	w.probe(w.providers(w.unprivileged, ""), slog.New(slog.NewTextHandler(warnings, nil)), w.signaller.Observed)

	eventually.Until(t, "the warning is logged", func() bool { return warnings.Load() == 1 })
}

func TestKubeconfigOfAProviderIsReloaded(t *testing.T) {
	t.Parallel()

	w := newPodWorld(t)
	path := localtest.Kubeconfig(t, w.unprivileged)
	foreign, err := w.providers(w.unprivileged, "{name: foreign, type: kubernetes, kubernetes: {kubeconfig: "+path+"}}").Get("foreign")
	w.check(err)

	lists := func() bool {
		_, err := foreign.List(t.Context())

		return err == nil
	}
	if lists() {
		t.Fatal("an account without permissions lists pods")
	}

	w.check(os.Rename(localtest.Kubeconfig(t, localtest.ControlPlane(t)), path))
	eventually.Until(t, "the new credentials are used", lists)
}

type watchWarnings struct{ atomic.Int32 }

func (w *watchWarnings) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "watch on pods") {
		w.Add(1)
	}

	return len(line), nil
}

// podWorld has no node. One local server answers the probes of all pods.
type podWorld struct {
	*world

	squid        *httptest.Server
	unprivileged *rest.Config
	running      sync.WaitGroup
}

func newPodWorld(t *testing.T) *podWorld {
	t.Helper()

	w := &podWorld{world: newWorld(t)}
	w.squid = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) }))
	t.Cleanup(w.squid.Close)
	t.Cleanup(w.running.Wait)

	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "default"}}
	w.check(client.IgnoreAlreadyExists(w.live.Create(t.Context(), account)))
	w.unprivileged = localtest.AsServiceAccount(t, w.live, localtest.ControlPlane(t), account)

	return w
}

func (w *podWorld) check(err error) {
	w.t.Helper()

	if err != nil {
		w.t.Fatal(err)
	}
}

// providers returns the provider "own", and those in `more`.
func (w *podWorld) providers(own *rest.Config, more string) *provider.Registry {
	path := filepath.Join(w.t.TempDir(), "providers.yaml")
	w.check(os.WriteFile(path, []byte("providers: [{name: own, type: kubernetes}, "+more+"]"), 0o600))

	providers, err := provider.Load(path, map[string]provider.Builder{kubernetes.Type: kubernetes.Builder(own, w.cluster)}, localtest.Quiet())
	w.check(err)

	return providers
}

func (w *podWorld) probe(providers *provider.Registry, log *slog.Logger, observed func(context.Context, wire.ProxyRef) error) {
	w.running.Go(func() {
		worker.Probe(w.t.Context(), worker.ProbeOptions{
			Cache: client.NewNamespacedClient(w.live, w.namespace), Kubernetes: w.live, Signaller: w.signaller, Observed: observed,
			DefaultURL: w.squid.URL, Providers: providers, Log: log,
		})
	})
}

func (w *podWorld) createOn(name string) wire.ProxyRef {
	port := int32(w.squid.Listener.Addr().(*net.TCPAddr).Port)
	key := w.create(&crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: crawl.ProxySpec{Mode: crawl.ModeManaged, Provider: name, Port: port}})
	w.check(w.signaller.Changed(w.t.Context(), key))

	return key
}

func (w *podWorld) proxy(key wire.ProxyRef) *crawl.Proxy {
	proxy := &crawl.Proxy{}
	w.check(w.live.Get(w.t.Context(), client.ObjectKey{Namespace: key.Namespace, Name: key.Name}, proxy))

	return proxy
}

// startPod acts as the scheduler and the kubelet for the successor of a pod, and waits until it can be leased.
func (w *podWorld) startPod(key wire.ProxyRef, predecessor types.UID) *corev1.Pod {
	ctx := w.t.Context()
	pod := &corev1.Pod{}

	eventually.Until(w.t, key.Name+" has a new pod", func() bool {
		return w.live.Get(ctx, client.ObjectKey{Namespace: w.namespace, Name: provider.InstanceName(key.UID)}, pod) == nil && pod.UID != predecessor
	})

	const ready = `{"status": {"phase": "Running", "podIP": "127.0.0.1", "conditions": [{"type": "Ready", "status": "True"}]}}`

	w.check(w.live.SubResource("binding").Create(ctx, pod, &corev1.Binding{Target: corev1.ObjectReference{Name: "absent"}}))
	w.check(w.live.Status().Patch(ctx, pod, client.RawPatch(types.MergePatchType, []byte(ready))))

	eventually.Sees(w.t, key.Name+" can be leased", time.Minute, func() (bool, string) {
		proxy := w.proxy(key)

		return proxy.Status.IsTrue(crawl.ConditionReady) && proxy.Annotations[probestate.AnnotationResult] == "", fmt.Sprint(proxy.Status.Conditions)
	})

	return pod
}
