package localtest

import (
	"log/slog"
	"path/filepath"
	"testing"

	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/kube"
)

// Quiet returns a logger that discards its output.
func Quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Client returns a Kubernetes client whose scheme includes Fairlead's types.
func Client(t testing.TB, config *rest.Config) client.WithWatch {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Cache returns an informer cache that runs until the test ends.
func Cache(t testing.TB, config *rest.Config) cache.Cache {
	t.Helper()

	informers, err := cache.New(config, cache.Options{Scheme: Client(t, config).Scheme()})
	if err != nil {
		t.Fatal(err)
	}

	stopped := make(chan error, 1)

	go func() { stopped <- informers.Start(t.Context()) }()

	t.Cleanup(func() {
		if err := <-stopped; err != nil {
			t.Errorf("run the cache: %v", err)
		}
	})

	if !informers.WaitForCacheSync(t.Context()) {
		t.Fatal("the cache did not start")
	}

	return informers
}

// Namespace creates a namespace named stem plus a random suffix, and returns its name.
func Namespace(t testing.TB, c client.Client, stem string) string {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: stem + "-"}}
	if err := c.Create(t.Context(), ns); err != nil {
		t.Fatalf("create a namespace for %s: %v", stem, err)
	}
	return ns.Name
}

// Kubeconfig writes config to a temporary kubeconfig file, for use by subprocesses.
func Kubeconfig(t testing.TB, config *rest.Config) (path string) {
	t.Helper()
	const name = "test"
	path = filepath.Join(t.TempDir(), "kubeconfig")
	err := clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{name: {Server: config.Host, CertificateAuthorityData: config.CAData}},
		AuthInfos: map[string]*clientcmdapi.AuthInfo{name: {
			ClientCertificateData: config.CertData, ClientKeyData: config.KeyData, Token: config.BearerToken,
			Impersonate: config.Impersonate.UserName,
		}},
		Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: name}},
		CurrentContext: name,
	}, path)
	if err != nil {
		t.Fatalf("write a kubeconfig: %v", err)
	}
	return path
}

// TemporalClient returns a client for a Temporal namespace that no other test uses.
func TemporalClient(t testing.TB, edits ...func(*temporalclient.Options)) temporalclient.Client {
	t.Helper()
	address, namespace := Temporal(t)
	return DialTemporal(t, address, namespace, edits...)
}

// DialTemporal returns a client that is closed when the test ends. Each edit can modify the client's options.
func DialTemporal(t testing.TB, address, namespace string, edits ...func(*temporalclient.Options)) temporalclient.Client {
	t.Helper()
	o := temporalclient.Options{HostPort: address, Namespace: namespace, Logger: log.NewStructuredLogger(Quiet())}
	for _, edit := range edits {
		edit(&o)
	}
	c, err := temporalclient.DialContext(t.Context(), o)
	if err != nil {
		t.Fatalf("connect to Temporal at %s: %v", address, err)
	}
	t.Cleanup(c.Close)
	return c
}
