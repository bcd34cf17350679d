package sweep

import (
	"context"
	"os"
	"sync"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/wire"
)

// asProxy is the argument that makes this test program a proxy.
const asProxy = "proxy"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == asProxy {
		os.Exit(providertest.ForwardMain(os.Args[2:]))
	}
	os.Exit(localtest.Main(m))
}

// apiServer returns an uncached client of the real API server, and a new namespace.
func apiServer(t *testing.T) (live client.WithWatch, namespace string) {
	t.Helper()
	live = localtest.Client(t, localtest.ControlPlane(t))
	return live, localtest.Namespace(t, live, "sweep")
}

// namespacedReader restricts lists of Proxies to one namespace, as if the cluster had no other.
type namespacedReader struct {
	client.Reader
	namespace string
}

func (w namespacedReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return w.Reader.List(ctx, list, append(options, client.InNamespace(w.namespace))...)
}

// fakeWorkflows implements Workflows and records the signals.
type fakeWorkflows struct {
	mu      sync.Mutex
	signals []string
	open    map[string]bool // results of Running, by Proxy name
	running map[string]bool // result of ListRunning, by workflow ID
	fail    error
}

func (c *fakeWorkflows) record(what string, ref wire.ProxyRef) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail == nil {
		c.signals = append(c.signals, what+" "+ref.Name)
	}
	return c.fail
}

func (c *fakeWorkflows) Observed(_ context.Context, ref wire.ProxyRef) error {
	return c.record("observed", ref)
}
func (c *fakeWorkflows) Changed(_ context.Context, ref wire.ProxyRef) error {
	return c.record("changed", ref)
}

func (c *fakeWorkflows) Running(_ context.Context, ref wire.ProxyRef) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[ref.Name], c.fail
}

func (c *fakeWorkflows) ListRunning(context.Context) (map[string]bool, error) { return c.running, nil }

// backend is a provider with canned results.
type backend struct {
	provider.Provider
	listing provider.Listing
	fail    error
	targets []provider.TargetStatus
	lists   int
}

func (b *backend) List(context.Context) (provider.Listing, error) {
	b.lists++
	return b.listing, b.fail
}

func (b *backend) Places(context.Context, string, *crawl.ProxySpec) ([]string, error) {
	return []string{"host-a"}, nil
}

func (b *backend) Check(context.Context) []provider.TargetStatus { return b.targets }
