package probe_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe"
)

func TestDescribeEstimatesTheBytesAndNamesTheRemedy(t *testing.T) {
	for _, c := range []struct {
		price       string
		check       *crawl.HealthCheck
		use, remedy string
	}{
		{"0.00", nil, "51.8 GB a month: 518 MB for each proxy", "--price-per-gb"},
		{"3.50", nil, "1.3 GB a month: 13 MB for each proxy", "because the pool is metered"},
		{"3.50", &crawl.HealthCheck{URL: "http://probe.test", Interval: &metav1.Duration{Duration: time.Minute}}, "25.9 MB for each proxy", "--probe-interval none"},
	} {
		pool := &crawl.ProxyPool{Spec: crawl.ProxyPoolSpec{Price: &crawl.PoolPrice{PerGB: c.price}}}
		pool.Spec.Template.Spec.HealthCheck = c.check
		if got := probe.DescribeUsage(pool, 100); !strings.Contains(got, c.use) || !strings.Contains(got, c.remedy) {
			t.Errorf("got %q, want %q and %q", got, c.use, c.remedy)
		}
	}
}
