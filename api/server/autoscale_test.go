package server

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/lease"
)

func TestPoolGrowsAtOnceAndShrinksAfterIdleAfter(t *testing.T) {
	pool := &crawl.ProxyPool{Spec: crawl.ProxyPoolSpec{
		Replicas: new(int32(2)), Autoscale: &crawl.PoolAutoscale{Max: 4, IdleAfter: &metav1.Duration{Duration: time.Minute}},
	}}
	var n sizeHistory
	for _, step := range []struct {
		second    int64
		usage     lease.Usage
		requested bool
		cooling   int
		want      int32
	}{
		{second: 0, want: 2}, // the API has just started
		{second: 60, want: 0},
		{second: 61, requested: true, want: 1},
		{second: 61, requested: true, cooling: 1, want: 2},
		{second: 62, usage: lease.Usage{Active: 10, Used: 10, Waiting: 1}, want: 2},
		{second: 63, usage: lease.Usage{Active: 2, Used: 20, Waiting: 1}, want: 3}, // exclusive leases
		{second: 64, usage: lease.Usage{Waiting: 1000}, want: 4},
		{second: 123, usage: lease.Usage{Active: 1, Used: 1}, want: 4},
		{second: 124, want: 1},
		{second: 183, want: 0},
	} {
		var size int32
		if n, size = n.observe(pool, desiredSize(pool, step.usage, step.requested, step.cooling), time.Unix(step.second, 0)); size != step.want {
			t.Errorf("second %d: %d replicas, want %d", step.second, size, step.want)
		}
	}
	pool.Spec.Autoscale.Min = 1
	if _, size := n.observe(pool, 0, time.Unix(999, 0)); size != 1 {
		t.Errorf("%d replicas, want autoscale.min", size)
	}
}

func TestOnlyARequestThatAPoolCouldServeWakesIt(t *testing.T) {
	pool := &crawl.ProxyPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "cloud"},
		Spec:       crawl.ProxyPoolSpec{Replicas: new(int32(0)), Autoscale: &crawl.PoolAutoscale{Max: 4}},
	}

	for name, c := range map[string]struct {
		request lease.Request
		want    int32
	}{
		"its name":          {lease.Request{Selector: map[string]string{"pool": "cloud"}, Schemes: []string{"http"}}, 1},
		"another scheme":    {lease.Request{Selector: map[string]string{"pool": "cloud"}, Schemes: []string{"socks5"}}, 0},
		"another attribute": {lease.Request{Selector: map[string]string{"pool": "cloud", "country": "DE"}}, 0},
	} {
		var f fleet

		f.pools.set(pool, true)
		f.noteRequest(c.request)

		if got := desiredSize(pool, lease.Usage{Waiting: 1}, len(f.pools.takeAutoscaled(nil)[0].requested) > 0, 0); got != c.want {
			t.Errorf("%s: size = %d, want %d", name, got, c.want)
		}
	}
}
