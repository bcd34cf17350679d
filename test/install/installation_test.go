//go:build verify

package install

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider/process"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	proxyPassword = "c4nary-password"
	apiToken      = "c4nary-token"
)

// installation runs components for one namespace of the shared control plane.
type installation struct {
	t                                          *testing.T
	kube                                       client.Client
	kubeconfig, namespace, providers, stateDir string
	env                                        []string
	// target is the probe URL. targetTraced is set if a request to it carried a trace header.
	target       string
	targetTraced atomic.Bool
}

// component is one replica.
type component struct {
	*daemon
	readyURL, metricsURL string
}

func newInstallation(t *testing.T, env ...string) *installation {
	t.Helper()
	config := localtest.ControlPlane(t)
	in := &installation{t: t, kube: localtest.Client(t, config), kubeconfig: localtest.Kubeconfig(t, config), stateDir: t.TempDir()}
	in.env = append(env, "DISCOVERY_TOKEN="+apiToken)
	in.namespace = localtest.Namespace(t, in.kube, "install")
	in.providers = tempFile(t, fmt.Sprintf("providers: [{name: %s, type: process, process: {stateDir: %q}}]", in.namespace, in.stateDir))
	instances, err := process.New(process.Options{Settings: process.Settings{StateDir: in.stateDir}, ClusterID: "any"})
	check(t, err)
	t.Cleanup(func() { check(t, instances.DeleteAll(context.Background())) })

	target := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Traceparent") != "" {
			in.targetTraced.Store(true)
		}
	}))
	t.Cleanup(target.Close)
	in.target = target.URL
	check(t, in.kube.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: in.namespace, Name: "login", Labels: map[string]string{crawl.LabelCloudInit: "true"}},
		StringData: map[string]string{"username": "crawler", "password": proxyPassword},
	}))
	return in
}

func (in *installation) launch(name string, args ...string) *daemon {
	command := []string{localtest.Fairlead(in.t), name, "--kubeconfig", in.kubeconfig, "--proxy-namespace", in.namespace, "--log-format=json"}
	return startDaemon(in.t, name, in.env, append(command, args...)...)
}

// controller starts a starter or a worker.
func (in *installation) controller(name string, args ...string) component {
	health := testutil.ReserveAddress(in.t)
	metrics := testutil.ReserveAddress(in.t)
	args = append(args, "--providers", in.providers, "--health-address", health, "--metrics-address", metrics, "--leader-election-namespace=default")
	return component{in.launch(name, args...), "http://" + health + "/readyz", "http://" + metrics + "/metrics"}
}

// api starts an API replica that serves HTTPS.
func (in *installation) api(address string, cert certificate, args ...string) component {
	args = append(args, "--http-address", address, "--tls-cert-file", cert.certFile(), "--tls-key-file", cert.keyFile())
	return component{in.launch("api", args...), "https://" + address + "/readyz", "https://" + address + "/metrics"}
}

func (in *installation) createProxy(name string) *crawl.Proxy {
	p := &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: in.namespace, Name: name},
		Spec: crawl.ProxySpec{
			Provider: in.namespace, Attributes: map[string]string{"name": name},
			AuthSecretRef: &crawl.LocalSecretRef{Name: "login"}, HealthCheck: &crawl.HealthCheck{URL: in.target},
		},
	}
	check(in.t, in.kube.Create(in.t.Context(), p))
	return p
}

// awaitReady waits until p is Ready and refreshes it.
func (in *installation) awaitReady(p *crawl.Proxy) *crawl.Proxy {
	in.t.Helper()
	eventually.Sees(in.t, "Proxy "+p.Name+" is Ready", timeout, func() (bool, string) {
		check(in.t, in.kube.Get(in.t.Context(), client.ObjectKeyFromObject(p), p))
		return p.Status.IsTrue(crawl.ConditionReady), fmt.Sprintf("%+v", p.Status)
	})
	return p
}

func (in *installation) awaitDeleted(p *crawl.Proxy) {
	in.t.Helper()
	eventually.Sees(in.t, "Proxy "+p.Name+" is deleted", timeout, func() (bool, string) {
		err := in.kube.Get(in.t.Context(), client.ObjectKeyFromObject(p), p)
		check(in.t, client.IgnoreNotFound(err))
		return err != nil, fmt.Sprintf("%+v", p.Status)
	})
}
