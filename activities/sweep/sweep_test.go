package sweep

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/wire"
)

// inMemory returns a Provider that sweeps pairs without an API server.
func inMemory(t *testing.T, pairs ...pair) (*Provider, *backend, *fakeWorkflows) {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	var objects []client.Object
	for _, p := range pairs {
		if p.proxy != nil {
			objects = append(objects, p.proxy)
		}
	}
	live := fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).
		WithStatusSubresource(&crawl.ProviderHealth{}).Build()
	b := &backend{listing: viewOf(pairs...).listing, targets: []provider.TargetStatus{{Name: "host-a", Ready: true}}}
	workflows := &fakeWorkflows{}
	return &Provider{
		Name: "kvm", Type: "kvm", Provider: b, Cache: live, Live: live, Workflows: workflows,
		Orphans: DefaultOrphans(), Metrics: newMetrics(t), Log: localtest.Quiet(), Now: func() time.Time { return now },
	}, b, workflows
}

func TestSweep(t *testing.T) {
	t.Run("a hundred instances need one list call", func(t *testing.T) {
		var pairs []pair
		for i := range 100 {
			p := aPair(fmt.Sprintf("p%03d", i))
			if i%10 == 0 {
				p.instance.State = provider.Stopped
			}
			pairs = append(pairs, p)
		}
		p, b, workflows := inMemory(t, pairs...)
		r, err := p.Sweep(t.Context(), wire.SweepInput{})
		if err != nil {
			t.Fatal(err)
		}

		if diff := cmp.Diff(wire.Sweep{Instances: 100, Proxies: 100, Woken: 10, KillBudget: 5}, r); diff != "" {
			t.Errorf("result (-want +got):\n%s", diff)
		}
		if b.lists != 1 || len(workflows.signals) != 10 {
			t.Errorf("%d lists, signals %v", b.lists, workflows.signals)
		}
	})
	t.Run("signals only drifted Proxies and suspects unowned instances", func(t *testing.T) {
		p, _, workflows := inMemory(t, aPair("good"), aPair("lost", noInstance), aPair("stray", noProxy))
		r, err := p.Sweep(t.Context(), wire.SweepInput{})
		want := wire.Sweep{Instances: 2, Proxies: 2, Woken: 1, KillBudget: 5, Suspects: []wire.Suspect{{Place: "host-a", Name: "proxy-stray", Incarnation: 3, UID: "uid-stray"}}}
		if diff := cmp.Diff(want, r); diff != "" || err != nil {
			t.Errorf("error %v, result (-want +got):\n%s", err, diff)
		}
		if diff := cmp.Diff([]string{"observed lost"}, workflows.signals); diff != "" {
			t.Errorf("signals (-want +got):\n%s", diff)
		}
	})
	t.Run("a partial listing is reported", func(t *testing.T) {
		p, b, workflows := inMemory(t, aPair("lost", noInstance), aPair("stray", noProxy))
		b.listing.Incomplete = map[string]string{"host-a": "dial qemu+ssh://root:canary@host-a"}
		r, err := p.Sweep(t.Context(), wire.SweepInput{})
		if err != nil || !r.Partial || len(workflows.signals) > 0 {
			t.Errorf("result %+v, error %v, signals %v", r, err, workflows.signals)
		}
		if !strings.Contains(r.Problem, "target host-a was not listed") || strings.Contains(r.Problem, "canary") {
			t.Errorf("problem %q", r.Problem)
		}
	})
	t.Run("failed signals are reported without failing the sweep", func(t *testing.T) {
		p, _, workflows := inMemory(t, aPair("a", noInstance), aPair("b", noInstance), aPair("stray", noProxy))
		workflows.fail = errors.New("Temporal is unavailable " + strings.Repeat("x", 4000))
		r, err := p.Sweep(t.Context(), wire.SweepInput{})
		if err != nil || r.Woken != 0 || len(r.Suspects) != 1 || !strings.HasPrefix(r.Problem, "2 of 2 failed; first error: Temporal is unavailable") || len(r.Problem) > maxProblem {
			t.Errorf("result %+v, error %v", r, err)
		}
	})
	t.Run("fails if Proxies cannot be listed", func(t *testing.T) {
		p, _, _ := inMemory(t, aPair("stray", noProxy))
		p.Cache = fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build() // The scheme lacks Proxy, so listing fails.
		if r, err := p.Sweep(t.Context(), wire.SweepInput{}); err == nil {
			t.Errorf("the sweep succeeded: %+v", r)
		}
	})
}

func TestReplaceExpired(t *testing.T) {
	live, ns := apiServer(t)
	create := func(t *testing.T, name string, changes ...func(*crawl.Proxy)) *crawl.Proxy {
		t.Helper()
		template := aPair(name, maxAge(time.Hour)).proxy
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: template.Spec}
		for _, c := range changes {
			c(p)
		}
		if err := live.Create(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		p.Status = template.Status
		if err := live.Status().Update(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		return p
	}
	replaceValue := func(t *testing.T, p *crawl.Proxy) string {
		t.Helper()
		if err := live.Get(t.Context(), client.ObjectKeyFromObject(p), p); err != nil {
			t.Fatal(err)
		}
		return p.Annotations[crawl.AnnotationReplace]
	}
	first, second := create(t, "first"), create(t, "second")
	v := view{provider: "kvm", now: now}
	for i, p := range []*crawl.Proxy{first, second} {
		v.proxies = append(v.proxies, *p.DeepCopy())
		instance := aPair(p.Name).instance
		instance.CreatedAt = now.Add(-time.Duration(10-i) * time.Hour)
		v.listing.Instances = append(v.listing.Instances, *instance)
	}
	p := &Provider{Name: "kvm", Live: live, Log: localtest.Quiet()}
	replaceExpired := func(t *testing.T) int {
		t.Helper()
		done, err := p.replaceExpired(t.Context(), v)
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	t.Run("the oldest Proxy is annotated first", func(t *testing.T) {
		if done := replaceExpired(t); done != 1 || replaceValue(t, first) != "max-age/3" || replaceValue(t, second) != "" {
			t.Errorf("%d requested; annotations %q and %q", done, replaceValue(t, first), replaceValue(t, second))
		}
		if !slices.ContainsFunc(first.ManagedFields, func(m metav1.ManagedFieldsEntry) bool { return m.Manager == string(kube.FieldOwner) }) {
			t.Error("another field manager wrote it")
		}
	})
	t.Run("a concurrent request is not overwritten", func(t *testing.T) {
		first.Annotations[crawl.AnnotationReplace] = "by hand"
		if err := live.Update(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		if done := replaceExpired(t); done != 0 || replaceValue(t, first) != "by hand" {
			t.Errorf("%d requested; the annotation is %q", done, replaceValue(t, first))
		}
	})
	t.Run("a concurrently deleted Proxy is skipped", func(t *testing.T) {
		if err := live.Delete(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		if done := replaceExpired(t); done != 0 {
			t.Errorf("%d requested", done)
		}
	})
}
