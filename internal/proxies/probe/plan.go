package probe

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// This file, with plan_*.go, says how often proxies are probed, and estimates the bytes that this takes.

// Plan says how often a proxy gets a full probe, which fetches the probe URL.
type Plan int

const (
	// EveryInterval makes each check a full probe.
	EveryInterval Plan = iota
	// Sparing makes a full probe every SparingInterval. The checks in between only open a TCP connection.
	Sparing
	// LimitReached makes no routine full probes.
	LimitReached
)

const (
	// DefaultInterval is the time between checks if healthCheck.interval is not set.
	DefaultInterval = 30 * time.Second
	// SparingInterval keeps a proxy below 25 MB a month with probes of up to 11 kB.
	SparingInterval = 20 * time.Minute

	// These are the typical sizes of a fetch. Most of an HTTPS fetch is the handshake.
	httpsBytes, httpBytes = 6000, 600
	month                 = 30 * 24 * time.Hour
)

// DescribeUsage estimates what the probes of a pool with this many proxies use, and says how to reduce that.
func DescribeUsage(pool *crawl.ProxyPool, proxies int) string {
	check := cmp.Or(pool.Spec.Template.Spec.HealthCheck, &crawl.HealthCheck{})
	interval := crawl.DurationOr(check.Interval, DefaultInterval)
	set := "fairlead pool set " + pool.Namespace + "/" + pool.Name
	var advice string
	switch {
	case check.Interval != nil:
		advice = "\nA pool with price.perGB or byteLimit is probed rarely, unless it sets healthCheck.interval. To remove that:\n  " +
			set + " --probe-interval none"
	case IsMetered(pool):
		interval, advice = SparingInterval, ", because the pool is metered"
	default:
		advice = "\nIf the vendor bills by the byte, mark the pool as metered with its price or a byte limit, and it is probed rarely:\n  " +
			set + " --price-per-gb 3.50 --currency USD"
	}
	each := probeBytes(check) * int64(month/interval)
	return fmt.Sprintf("health probes will use about %s a month: %s for each proxy, at one probe every %s%s",
		text.Bytes(each*int64(proxies)), text.Bytes(each), interval, advice)
}

// IsMetered reports whether the bytes of a pool are billed or limited.
func IsMetered(pool *crawl.ProxyPool) bool {
	price := pool.Spec.Price
	return pool.Spec.ByteLimit != nil || price != nil && strings.ContainsAny(price.PerGB, "123456789")
}

// probeBytes estimates the size of one probe. It assumes that the worker's default URL uses HTTPS.
func probeBytes(check *crawl.HealthCheck) (sum int64) {
	urls := append([]string(nil), check.URLs...)
	if len(urls) == 0 {
		urls = append(urls, check.URL)
	}
	if check.Exit != nil && check.Exit.EchoURL != "" {
		urls = append(urls, check.Exit.EchoURL)
	}
	for _, u := range urls {
		if strings.HasPrefix(u, "http://") {
			sum += httpBytes
		} else {
			sum += httpsBytes
		}
	}
	return sum
}
