package probe_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/probe"
)

var errDown = errors.New("unavailable")

// newMeter uses a fake cluster, because a real one cannot run on the clock of synctest. Reads fail while *down is set.
func newMeter(t *testing.T, down *bool, objects ...client.Object) *probe.UsageMeter {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	get := func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		if *down {
			return errDown
		}
		return c.Get(ctx, key, o, opts...)
	}
	cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithInterceptorFuncs(interceptor.Funcs{Get: get}).Build()

	return &probe.UsageMeter{Kubernetes: cluster, Totals: client.ObjectKey{Namespace: "system", Name: "totals"}, Log: slog.New(slog.DiscardHandler)}
}

func TestTotalsSurviveOutagesAndRestartsAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down bool
		m := newMeter(t, &down)
		run := func(d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			m.Run(ctx)
		}
		want := func(day string, sent, received int64) {
			t.Helper()
			got, err := probe.ReadUsage(t.Context(), m.Kubernetes, m.Totals)
			rows := []api.UsageRow{{Day: day, Pool: "a/vendor", UsageCounts: api.UsageCounts{BytesSent: sent, BytesReceived: received}}}
			if diff := cmp.Diff(rows, got); diff != "" || err != nil {
				t.Errorf("error %v, totals (-want +got):\n%s", err, diff)
			}
		}
		m.Add("a/vendor", 1, 10)
		down = true
		run(time.Minute)
		down = false
		m.Add("a/vendor", 2, 20)
		run(time.Second)
		want("2000-01-01", 3, 30)

		m = &probe.UsageMeter{Kubernetes: m.Kubernetes, Totals: m.Totals, Log: m.Log}
		m.Add("a/vendor", 4, 40)
		run(time.Minute)
		want("2000-01-01", 7, 70)

		<-time.After(72 * time.Hour)
		m.Add("a/vendor", 8, 80)
		run(time.Second)
		want("2000-01-04", 8, 80)
	})
}

func TestPlanFollowsThePoolAndItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := func(name string, spec crawl.ProxyPoolSpec) *crawl.ProxyPool {
			return &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name}, Spec: spec}
		}
		var down bool
		m := newMeter(t, &down,
			pool("flat", crawl.ProxyPoolSpec{Price: &crawl.PoolPrice{PerMonth: "31"}}),
			pool("priced", crawl.ProxyPoolSpec{Price: &crawl.PoolPrice{PerGB: "3.50"}}),
			pool("limited", crawl.ProxyPoolSpec{ByteLimit: &crawl.ByteLimit{}}))
		m.Limits = func(context.Context) ([]api.ByteLimit, error) {
			if down {
				return nil, errDown
			}
			resets := time.Now().Add(time.Hour)
			return []api.ByteLimit{{Pool: "a/limited", Used: 1, Limit: 1, ResetsAt: resets}, {Pool: "a/priced", Limit: 1, ResetsAt: resets}}, nil
		}
		const every, sparing, reached = probe.EveryInterval, probe.Sparing, probe.LimitReached
		// Each pool has a member without an interval, and one with.
		want := func(when string, plans ...probe.Plan) {
			t.Helper()

			var got []probe.Plan
			for _, name := range []string{"", "flat", "priced", "limited"} {
				p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Labels: map[string]string{crawl.LabelPool: name}}}
				got = append(got, m.PlanOf(p))
				p.Spec.HealthCheck = &crawl.HealthCheck{Interval: &metav1.Duration{Duration: 30 * time.Second}}
				got = append(got, m.PlanOf(p))
			}
			if diff := cmp.Diff(plans, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", when, diff)
			}
		}
		want("before the pools are read", every, every, sparing, sparing, sparing, sparing, sparing, sparing)
		for _, down = range []bool{false, true} {
			if err := m.Sync(t.Context()); (err != nil) != down {
				t.Fatalf("error = %v, with down = %t", err, down)
			}
			want("once they are read", every, every, every, every, sparing, every, reached, reached)
		}
		<-time.After(time.Hour)
		want("the limit resets during the outage", every, every, every, every, sparing, every, sparing, every)
	})
}
