package sweep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/wire"
)

// hungBackend ignores its context until release is closed.
type hungBackend struct {
	provider.Provider
	release chan struct{}
}

func (b hungBackend) Check(context.Context) []provider.TargetStatus {
	<-b.release
	return []provider.TargetStatus{{Name: "host", Ready: true}}
}

func (b hungBackend) List(context.Context) (provider.Listing, error) {
	<-b.release
	return provider.Listing{}, nil
}

func TestChecksOfAProviderThatHangsFromTheStart(t *testing.T) {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		live := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(&crawl.ProviderHealth{}).Build()
		hung := hungBackend{release: make(chan struct{})}
		p := Provider{Name: "hung", Provider: hung, Live: live, Cache: live, Metrics: metrics, Log: localtest.Quiet()}
		expect := func(after time.Duration, ready string) {
			t.Helper()
			time.Sleep(after) // Virtual time.
			var h crawl.ProviderHealth
			if err := live.Get(t.Context(), client.ObjectKey{Name: p.Name}, &h); client.IgnoreNotFound(err) != nil || string(h.Status.Ready) != ready {
				t.Errorf("status %+v (%v), want ready %q", h.Status, err, ready)
			}
		}
		swept := make(chan error)
		go func() {
			_, err := p.Sweep(t.Context(), wire.SweepInput{})
			swept <- err
		}()
		expect(17*time.Second, "False")
		if <-swept == nil {
			t.Error("the sweep succeeded without a listing")
		}

		p.Checks = Checks{Separate: true}
		p.Monitor(t.Context())
		expect(0, "")

		p.Checks.Interval, p.Checks.Timeout = 10*time.Second, time.Second
		go p.Monitor(t.Context())
		expect(3*time.Second, "False")
		close(hung.release)
		expect(6*time.Second, "False")
		expect(2*time.Second, "True")
	})
}
