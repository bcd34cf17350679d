//go:build soak && node

package server

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/probe"
)

const (
	// fleetTimeout bounds an operation on hundreds of proxies.
	fleetTimeout = 8 * time.Minute
	// temporalLimit is reached after about three minutes of changes.
	temporalLimit = 12 << 20
)

func TestSoakNodeSmallMachineCanBeLeftAlone(t *testing.T) {
	t.Run("large fleet", func(t *testing.T) {
		m := newUnattended(t)
		m.start()
		vendor := m.startCountingVendor(10000, testutil.PickSize(100, 1000))
		m.part("a further address is cheap", m.growOwnAddresses)
		m.part("both pools serve a crawl", func(t *testing.T) { m.crawlLargeFleet(t, vendor) })
		m.part("the own addresses are deleted", func(*testing.T) {
			defer m.crawl()()
			m.run("kubectl delete proxypool own --wait=false")
			m.await(fleetTimeout, `test -z "$(ss -Hltn sport = :3128)" && left=$(kubectl get proxies -l crawl.example.com/pool=own -o name) && test -z "$left"`)
			m.checkNothingRestarted()
		})

		// The next subtest restores a small fleet.
		if testutil.IsLongRun() {
			m.part("the newest backup restores everything", m.restoreFromNewestBackup)
		}
	})
	t.Run("changing list", func(t *testing.T) {
		m := newUnattended(t)
		m.start(fmt.Sprint("--temporal-max-size=", temporalLimit))
		vendor, metered := m.startCountingVendor(10000, 100), m.startCountingVendor(20000, 20)
		m.run("fairlead pool import metered %s --timeout 2m", metered.list(t, 0, 20))
		m.run(`kubectl patch proxypool metered --type merge -p '{"spec":{"price":{"currency":"USD","perGB":"3.50"}}}'`)
		<-time.After(probe.DefaultInterval + 5*time.Second) // a probe may have been scheduled before the patch
		idleSince, idleBytes, idleProbes := time.Now(), metered.bytes.Load(), metered.tunnels.Load()
		m.part("the list changes under a crawl", func(t *testing.T) { m.changeList(t, vendor) })
		m.part("metered probes are rare and counted", func(t *testing.T) {
			// The full probes are spread over their interval, so some proxies have had one.
			idle, used, probes := time.Since(idleSince), metered.bytes.Load()-idleBytes, metered.tunnels.Load()-idleProbes
			month := float64(used) / 20 * 30 * 24 / idle.Hours()
			t.Logf("20 proxies used %d bytes for %d probes in %s: %.1f MB each a month", used, probes, idle, month/1e6)

			if size := idleBytes / idleProbes; probes > 20 || used > probes*size*21/20 {
				t.Errorf("want at most one probe of %d bytes each, and no other bytes", size)
			}

			// Only a long run covers enough of that interval to extrapolate.
			if testutil.IsLongRun() && month > 25e6 {
				t.Error("want at most 25 MB a month")
			}

			m.compareUsage(metered)
			m.sources("pool=metered")
			m.compareUsage(metered)
		})
		m.part("the newest backup restores everything", m.restoreFromNewestBackup)
		m.part("lost tokens are reported", func(t *testing.T) {
			m.await(settle, "fairlead status --check")
			m.stop(syscall.SIGTERM)
			m.run(": > %s/tokens.yaml", stateDir)
			m.start()
			m.await(settle, `! out=$(fairlead status --check 2>&1) && echo "$out" | grep -F tokens.yaml.lost`)
			m.run("mv %s/tokens.yaml.lost %[1]s/tokens.yaml", stateDir)
			m.await(settle, "fairlead status --check && %s", m.crawlWithToken())
		})
	})
}

// newUnattended returns a machine that probes over HTTPS, as the default probe URL does.
func newUnattended(t *testing.T) *smallMachine {
	m := newSmallMachine(t)
	m.run("install -m 644 %s roots.pem", m.caFile)
	m.env = []string{"SSL_CERT_FILE=" + m.dir + "/roots.pem"}
	m.flags = append(m.flags, "--default-probe-url=https://"+siteIP+"/")
	return m
}

// part is like step, but the test continues after a failure.
func (m *smallMachine) part(name string, f func(t *testing.T)) {
	parent := m.t
	parent.Run(name, func(t *testing.T) {
		m.t = t
		f(t)
	})
	m.t = parent
}

func (m *smallMachine) awaitReady(pool string, proxies int) {
	m.t.Helper()
	began := time.Now()
	m.run("kubectl wait --for=jsonpath={.status.readyReplicas}=%d proxypool/%s --timeout=%s --request-timeout=0", proxies, pool, fleetTimeout)
	m.t.Logf("%d proxies of %s were Ready after %s", proxies, pool, time.Since(began))
}

func (m *smallMachine) growOwnAddresses(t *testing.T) {
	m.addOwnAddresses()
	_, before := m.memory()
	m.run("for i in $(seq 40 239); do ip address replace 198.51.100.$i/32 dev wan; done")
	m.run("sed -i 's/%s/198.51.100.40-198.51.100.239/' %s/providers.yaml", ownExits, stateDir)
	<-time.After(5 * time.Second) // without the new addresses, a proxy would wait a minute for its retry
	m.run("fairlead pool scale own 200")
	m.awaitReady("own", 200)
	_, after := m.memory()
	each := (after - before) / 195
	t.Logf("a further address costs %d kB in all processes", each/1000)
	if each > 2e6 {
		t.Error("want at most 2 MB")
	}
}

func (m *smallMachine) crawlLargeFleet(t *testing.T, vendor *countingVendor) {
	exits := map[string]bool{}
	stopOwn := repeat(t, 50*time.Millisecond, func(int) error {
		exit, err := m.fetch("pool=own")
		if err == nil {
			exits[exit] = true
		}
		return err
	})
	m.run("fairlead pool import vendor %s --timeout 0", vendor.list(t, 0, vendor.ports))
	m.awaitReady("vendor", vendor.ports)
	endCrawl := m.crawl()

	for i := range testutil.PickSize(2, 6) {
		m.run("fairlead pool import vendor %s --yes --timeout 0", vendor.list(t, 10*i, vendor.ports))
		<-time.After(15 * time.Second)
	}
	m.memory()
	m.diskUsed()
	endCrawl()
	requests, errs := stopOwn()
	t.Logf("%d requests left from %d own addresses, and %d failed", requests, len(exits), len(errs))
	if len(errs) > 0 || len(exits) < 190 {
		t.Errorf("want nearly all addresses and no failure; the first ones: %v", errs[:min(5, len(errs))])
	}
	m.checkNothingRestarted()
}

// diskUsed logs the contents of the state directory, and returns its size in bytes.
func (m *smallMachine) diskUsed() int {
	m.t.Helper()
	// The 4 bytes at offset 36 of a SQLite file count its free pages.
	m.t.Logf("%s KiB: %s; Temporal's free pages: %s", time.Now().Format(time.TimeOnly),
		m.run("cd %s && du -sk etcd temporal/temporal.db* log leases.db | xargs", stateDir),
		m.run("od -An -tu4 --endian=big -j36 -N4 %s/temporal/temporal.db", stateDir))
	return m.number("df -B1 --output=used %s | tail -n 1", stateDir)
}

// changeList replaces a quarter of a list every 10 seconds, for a minute, or 18 in a long run. Only then can the state
// directory level off: etcd grows until its first compaction, after 10 minutes.
func (m *smallMachine) changeList(t *testing.T, vendor *countingVendor) {
	const (
		entries       = 10
		bytesPerEntry = 74_000
	)

	rounds := testutil.PickSize(6, 108)
	m.run("fairlead pool import vendor %s --timeout 2m", vendor.list(t, 0, 4*entries))
	defer m.crawl()()
	var sizes []int
	pace := time.Tick(10 * time.Second)
	for round := range rounds {
		m.run("fairlead pool import vendor %s --yes --timeout 0", vendor.list(t, (round+1)*entries, 4*entries))
		<-pace
		sizes = append(sizes, m.diskUsed())
	}
	growth := slices.Max(sizes[rounds*2/3:]) - slices.Max(sizes[:rounds*2/3])
	untrimmed := rounds / 3 * entries * bytesPerEntry
	t.Logf("the state directory has %d MB, and grew by %d kB in the last third", sizes[rounds-1]/1e6, growth/1000)

	if testutil.IsLongRun() && growth > untrimmed/8 {
		t.Errorf("want less than an eighth of the %d kB that the history adds", untrimmed/1000)
	}
	// A slow machine adds less history, and would pass that check without deleting any.
	m.await(settle, "test $(od -An -tu4 --endian=big -j28 -N12 %s/temporal/temporal.db | awk '{ print ($1 - $3) * 4096 }') -le %d", stateDir, temporalLimit)
	m.checkNothingRestarted() // a reset of Temporal would level off too
}

func (m *smallMachine) compareUsage(vendor *countingVendor) {
	m.t.Helper()
	<-time.After(25 * time.Second) // probes are reported within 20 seconds
	var usage client.Usage
	check(m.t, json.Unmarshal([]byte(m.run("fairlead usage --pool metered --period all -o json")), &usage))
	got, want := usage.Total.Bytes(), vendor.bytes.Load()
	m.t.Logf("usage has %d bytes, and the vendor counted %d", got, want)
	if math.Abs(float64(got-want)) > 0.05*float64(want) {
		m.t.Error("want a difference of at most 5 %")
	}
}

// crawlWithToken returns a command line that uses the token that restoreFromNewestBackup adds.
func (m *smallMachine) crawlWithToken() string {
	return fmt.Sprintf("ip netns exec crawler curl -fsS -m 15 --cacert %s --proxy-cacert %[1]s -x https://pool=vendor:crawler-token@%s:8091 https://%s/", m.caFile, machineIP, siteIP)
}

func (m *smallMachine) restoreFromNewestBackup(t *testing.T) {
	cloud := hetzner.New(hetzner.Options{})
	t.Cleanup(cloud.Close)
	api := httptest.NewServer(cloud)
	t.Cleanup(api.Close)
	// The fake's servers reach only loopback.
	site := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(site.Close)
	m.run(`cd %s && echo %s > hetzner.token && echo 'targets: [{target: shop.example, perMinute: 120}]' > targets.yaml &&
		echo 'providers: [{name: cloud, type: hetzner, hetzner: {tokenFile: %[1]s/hetzner.token, endpoint: "%[3]s/v1", locations: [fsn1], allowedClients: [127.0.0.0/8]}}]' > providers.yaml &&
		hash() { printf %%s "$1" | sha256sum | cut -c-64; } &&
		echo "tokens: [{name: operator, sha256: '$(hash $(cat operator.token))', scopes: [operator]}, {name: crawler, sha256: '$(hash crawler-token)', scopes: [crawler]}]" > tokens.yaml`,
		stateDir, hetzner.Token, api.URL)
	m.run(`echo '{"apiVersion": "crawl.example.com/v1alpha1", "kind": "ProxyPool", "metadata": {"name": "cloud"},
		"spec": {"replicas": 2, "template": {"spec": {"provider": "cloud", "healthCheck": {"url": "%s"}}}}}' | kubectl apply -f -`, site.URL)
	vendors := m.number("kubectl get proxypool vendor -o jsonpath={.status.desiredReplicas}")
	state := func() []string {
		m.await(fleetTimeout, "%s", m.crawlWithToken())
		t.Logf("%s: the crawler's token works", time.Now().Format(time.TimeOnly))
		m.awaitReady("cloud", 2)
		m.awaitReady("vendor", vendors)
		m.await(settle, "curl -fsS -m 15 --proxy-cacert %s -x https://pool=cloud:crawler-token@%s:8091 %s", m.caFile, machineIP, site.URL)
		return append(slices.Sorted(slices.Values(cloud.Resources())),
			m.run("fairlead sites shop.example"),
			m.run("cd %s && sha256sum operator.token tokens.yaml targets.yaml gateway-ca.crt gateway-ca.key", stateDir))
	}
	before := state()
	m.run("rm -f %s/backups/*.backup", stateDir) // the server writes it again
	m.await(settle, "cp %s/backups/*.backup newest.backup", stateDir)
	m.stop(syscall.SIGKILL)
	m.killAll()
	m.await(settle, "! grep -q . %s && find %s -mindepth 1 -delete", m.cgroupProcs, stateDir)

	m.start()
	began := time.Now()
	t.Log(m.run("fairlead restore --take-over newest.backup | tail -n 12"))
	t.Logf("%s: the restore took %s", time.Now().Format(time.TimeOnly), time.Since(began))
	m.stop(syscall.SIGTERM)
	m.start()
	if diff := cmp.Diff(before, state()); diff != "" {
		t.Errorf("after the restore (-want +got):\n%s", diff)
	}
	m.memory()
	m.checkNothingRestarted()

	// The fake stops with this part, and its provider would then need attention.
	m.run("kubectl delete proxypool cloud --cascade=foreground --timeout=2m --request-timeout=0")
	m.run("echo 'providers: []' > %s/providers.yaml", stateDir)
}

// countingVendor tunnels to the site for any login, and counts the bytes on its clients' connections.
type countingVendor struct {
	dir              string
	firstPort, ports int
	bytes, tunnels   atomic.Int64
}

func (m *smallMachine) startCountingVendor(firstPort, ports int) *countingVendor {
	v := &countingVendor{dir: m.dir, firstPort: firstPort, ports: ports}
	var serving sync.WaitGroup
	m.t.Cleanup(serving.Wait)
	ctx := m.t.Context()
	for i := range ports {
		listener, err := onHost("vendor0", func() (net.Listener, error) { return net.Listen("tcp", fmt.Sprint(vendorIPs[0], ":", firstPort+i)) })
		check(m.t, err)
		m.t.Cleanup(func() { _ = listener.Close() })
		serving.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				serving.Go(func() {
					defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
					v.serve(countedConn{conn, &v.bytes})
				})
			}
		})
	}
	return v
}

func (v *countingVendor) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	reader := bufio.NewReader(conn)
	if request, err := http.ReadRequest(reader); err != nil || request.Method != http.MethodConnect {
		return
	}
	site, err := onHost("vendor0", func() (net.Conn, error) { return net.Dial("tcp", siteIP+":443") })
	if err != nil {
		return
	}
	v.tunnels.Add(1)
	_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
	var upload sync.WaitGroup
	upload.Go(func() {
		_, _ = io.Copy(site, reader)
		_ = site.Close()
	})
	_, _ = io.Copy(conn, site)
	_ = conn.Close()
	upload.Wait()
}

// list writes count entries with logins of their own, and returns the file's path.
func (v *countingVendor) list(t *testing.T, first, count int) string {
	var list strings.Builder
	for i := first; i < first+count; i++ {
		fmt.Fprintf(&list, "%s:%d:user%d:password\n", vendorIPs[0], v.firstPort+i%v.ports, i)
	}
	file := filepath.Join(v.dir, "proxies.txt")
	check(t, os.WriteFile(file, []byte(list.String()), 0o644))
	return file
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.bytes.Add(int64(n))
	return n, err
}
