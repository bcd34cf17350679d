package proxy_test

import (
	"context"
	"errors"
	"os"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/testcluster"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

func TestMain(m *testing.M) {
	testcluster.Share()
	os.Exit(localtest.Main(m))
}

// onePlace is a provider that implements only Places.
type onePlace struct{ provider.Provider }

func (onePlace) Places(context.Context, string, *crawl.ProxySpec) ([]string, error) {
	return []string{"zone-a"}, nil
}

// direct has nothing to prepare.
type direct struct{ onePlace }

func (direct) CreatesDirectly() {}

// fakeProviders is a providers file with two providers.
type fakeProviders struct{}

func (fakeProviders) Type(string) string             { return "" }
func (fakeProviders) MaxUnavailable(string, int) int { return 1 }
func (fakeProviders) Serves(string) bool             { return true }
func (fakeProviders) Config(name string) string      { return "config of " + name }

func (fakeProviders) Get(name string) (provider.Provider, error) {
	if name == "direct" {
		return direct{}, nil
	}
	if name != "known" {
		return nil, errors.New("unknown provider: the file has known")
	}
	return onePlace{}, nil
}

func newActivities(t *testing.T) (*proxy.Objects, string) {
	t.Helper()
	c := localtest.Client(t, localtest.ControlPlane(t))
	return &proxy.Objects{Client: c, Providers: fakeProviders{}}, localtest.Namespace(t, c, "object")
}

func create(t *testing.T, a *proxy.Objects, p *crawl.Proxy) wire.ProxyRef {
	t.Helper()
	if err := a.Client.Create(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	return ref.Of(p)
}

func managed(ns, name string) *crawl.Proxy {
	return &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: crawl.ProxySpec{Provider: "known"}}
}
