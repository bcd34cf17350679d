// The race detector would multiply the CPU time of this test by up to eight.

//go:build !race

package gateway

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestRunGainsNothingFromMoreConnections(t *testing.T) {
	for name, tt := range map[string]struct {
		targets string
		site    siteHandler
	}{
		"a full pool":     {site: servesSlowly},
		"a learned limit": {site: limitAddresses(new(atomic.Int32))},
		"a set limit":     {site: servesAll, targets: "targets: [{target: shop.example, perMinute: 300}]"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				s.addProxies(4, tt.site, "a", "b")

				greedy := make(chan int32)
				go func() { greedy <- s.countPages(40*time.Second, 40, HeaderRun+": 1 greedy") }()

				modest := s.countPages(40*time.Second, 6, HeaderRun+": 2 modest")
				expectBetween(t, "the modest run's share in percent", 100*modest/(modest+<-greedy), 33, 60)
			})
		})
	}
}
