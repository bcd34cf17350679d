//go:build soak

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakRealCrawlsFinish(t *testing.T) {
	t.Parallel()

	w := newWeb(t)
	s := newCrawlStack(t, w)
	s.start()
	checkRealCrawls(t, s, w, testutil.PickSize(
		crawlSize{proxies: 5, pages: 50, pagesPerAddress: 15, variants: true},
		crawlSize{proxies: 20, pages: 1000, pagesPerAddress: 60, variants: true},
	))
}

// Scrapy leaves a tunnel open to every host, and five proxies have capacity for only 50.
// The comparison with Squid is only logged, and means something only on an idle machine.
func TestSoakBroadCrawlFinishes(t *testing.T) {
	t.Parallel()

	pages := testutil.PickSize(200, 1000)
	w := newWeb(t)
	s := startCrawlStack(t, w, 5)
	proxies := [2]string{s.gatewayURL("any").String(), startSquidFront(t, s.members("demo", "{.status.ip}:{.status.port}"))}
	var shops []string
	for range testutil.PickSize(100, 200) {
		shops = append(shops, w.serve(t, &shop{limit: pages}))
	}

	// One crawl's time varies, so a long run gives each front several. Their order cancels out a steady change in
	// background load.
	order := testutil.PickSize([]int{0, 1}, slices.Repeat([]int{0, 1, 1, 0}, 3))
	crawls := time.Duration(len(order) / 2)

	var took [2]time.Duration

	for _, i := range order {
		start := time.Now()
		scrapyProject{proxy: proxies[i]}.wantPages(t, pages, shops...)
		took[i] += time.Since(start) / crawls
	}
	ratio := took[0].Seconds() / took[1].Seconds()
	t.Logf("gateway %.1f s, Squid %.1f s: %.2f times Squid's time", took[0].Seconds(), took[1].Seconds(), ratio)
}

// startSquidFront returns the URL of a Squid that rotates over the upstream proxies.
func startSquidFront(t *testing.T, upstreams []string) string {
	address := testutil.ReserveAddress(t)
	dir := t.TempDir()
	config := "http_port " + address + `
http_access allow all
never_direct allow all
cache deny all
access_log none
cache_log /dev/null
pid_filename none
pinger_enable off
dns_nameservers 127.0.0.1
udp_incoming_address 127.0.0.1
visible_hostname test
max_filedescriptors 4096
`
	for i, upstream := range upstreams {
		config += fmt.Sprintf("cache_peer %s 0 round-robin no-query no-digest no-netdb-exchange name=p%d\n", strings.Replace(upstream, ":", " parent ", 1), i)
	}
	write(t, dir, map[string]string{"squid.conf": config})
	cmd := exec.Command(localtest.Program(t, "squid"), "-N", "-n", fmt.Sprint("e2e", os.Getpid()), "-f", filepath.Join(dir, "squid.conf")) // #nosec G204 -- a test server
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // It reports the kill.
	})
	eventually.Until(t, "Squid accepts connections", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return "http://" + address
}

// startCrawlStack starts a stack from newCrawlStack, with the pool "demo".
func startCrawlStack(t *testing.T, w *web, proxies int) *stack {
	s := newCrawlStack(t, w)
	s.start()
	s.createDemoPool(proxies)

	return s
}
