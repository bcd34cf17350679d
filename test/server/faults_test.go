//go:build soak && node

package server

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakNodeCrawlOutlivesEveryFault(t *testing.T) {
	m := newMachine(t, "")
	m.start()
	m.importVendors("vendor", 4)
	source := m.run(`ip netns exec crawler curl -sS --cacert %[1]s --proxy-cacert %[1]s -x "https://any:$(cat %s/operator.token)@%s:8091" https://%s/`,
		m.caFile, stateDir, machineIP, siteIP)
	if all := m.sources("any"); !slices.Equal(all, vendorIPs) || !slices.Contains(vendorIPs, source) {
		t.Fatalf("the site saw %s and %v, want %v", source, all, vendorIPs)
	}
	objects := m.objects()

	t.Run("only holders of a credential get in", m.checkExposure)
	m.step("an import prints how to crawl", func(*testing.T) {
		m.run("fairlead pool import vendor proxies.txt | grep -F 'fairlead connect --pool default/vendor -- '")
	})
	m.step("a second start is refused", func(t *testing.T) {
		out, _ := m.try(strings.Join(asService("fairlead", "server", "--state-dir", stateDir), " "))
		if want := fmt.Sprintf("already running on %s (pid %d", stateDir, m.cmd.Process.Pid); !strings.Contains(out, want) {
			t.Errorf("output = %q, want %q", out, want)
		}
	})
	m.step("the listeners follow a renewed certificate", m.renewListenerCertificate)
	m.step("each server is killed", m.killServers)
	m.step("Temporal's database is damaged", func(*testing.T) {
		defer m.crawl()()
		m.run("cd %s/temporal && kill -STOP %d && for f in temporal.db*; do shred -n 1 $f; done && kill -KILL %[2]d", stateDir, m.pid("temporal"))
		m.await(settle, "fairlead status | grep 'server/temporal .* Up .*damaged database was moved' && test -s %s/temporal/damaged/temporal.db", stateDir)
		m.awaitWorking(settle)
	})
	m.step("the server is killed", func(*testing.T) { m.killAndResume() })
	if now := m.objects(); now != objects {
		t.Errorf("objects:\n%s\nwant:\n%s", now, objects)
	}
	m.stop(syscall.SIGTERM)
}

func TestSoakNodeCrawlResumesAfterAKillTimed(t *testing.T) {
	m := newMachine(t, "")
	m.start()
	m.importVendors("vendor", 4)
	m.sources("any")

	if took := m.killAndResume(); took > 20*time.Second {
		t.Errorf("the crawl resumed after %s, want at most 20 s", took)
	}
}

// killAndResume kills and restarts the server, and returns the time from the restart to the first page.
func (m *machine) killAndResume() time.Duration {
	m.stop(syscall.SIGKILL)
	restarted := time.Now()
	m.start()
	eventually.Until(m.t, "the crawl resumes", func() bool {
		_, err := m.fetch("any")
		return err == nil
	})

	took := time.Since(restarted)
	m.t.Logf("the crawl resumed after %s", took)

	return took
}

func (m *machine) checkExposure(t *testing.T) {
	out, _ := m.try(fmt.Sprintf("ip netns exec crawler curl -sS --proxy-cacert %s -x https://%s:8091 https://%s/", m.caFile, machineIP, siteIP))
	if !strings.Contains(out, "407") {
		t.Errorf("the gateway's answer without a login = %q, want 407", out)
	}
	if out := m.run("find %s ! -type l -perm /077", stateDir); out != "" {
		t.Errorf("other users have access to:\n%s", out)
	}
	for line := range strings.Lines(m.run("ss -Hltnp")) {
		address := strings.Fields(line)[3]
		if !strings.HasPrefix(address, "127.0.0.1:") && address != "*:443" && address != "*:8091" {
			t.Errorf("reachable from the network: %s", line)
		}
		if !strings.Contains(line, "temporal") && !strings.Contains(line, "etcd") {
			continue
		}
		// With TLS 1.3, a client learns that it was rejected when it first reads.
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
		if err == nil {
			_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
			_, err = conn.Read(make([]byte, 1))
			_ = conn.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "certificate required") {
			t.Errorf("a client without a certificate got %v from %s", err, line)
		}
	}
}

func (m *machine) renewListenerCertificate(t *testing.T) {
	_, serial := m.issue(t)
	for _, port := range []string{":443", ":8091"} {
		eventually.Until(t, port+" presents the new certificate", func() bool {
			conn, err := tls.Dial("tcp", machineIP+port, &tls.Config{RootCAs: m.roots})
			check(t, err)
			defer func() { _ = conn.Close() }()
			return conn.ConnectionState().PeerCertificates[0].SerialNumber.String() == serial
		})
	}
}

func (m *machine) killServers(t *testing.T) {
	defer m.crawl()()
	defer m.write()()
	servers := []string{"etcd", "kube-apiserver", "kube-controller-manager", "temporal"}

	for range testutil.PickSize(1, 5) {
		for _, server := range servers {
			pid := m.pid(server)
			m.run("test %d -gt 0 && kill -KILL %[1]d", pid)
			eventually.Until(t, server+" is restarted", func() bool { return !slices.Contains([]int{0, pid}, m.pid(server)) })
			m.await(settle, "kubectl get --raw /readyz && fairlead status --check")
		}
	}
	m.awaitWorking(settle)
	t.Log(m.run("fairlead status"))
	for _, server := range servers {
		m.run("fairlead status | grep 'server/%s .* Up .*restarts: '", server)
	}
}

func TestSoakNodeFullDiskIsReportedAndLosesNothing(t *testing.T) {
	m := newMachine(t, "512m")
	m.start()
	m.importVendors("vendor", 4)
	objects := m.objects()
	endWrites := m.write()
	stopCrawl := repeat(t, 100*time.Millisecond, func(int) error {
		_, err := m.fetch("any")
		return err
	})
	api := fmt.Sprintf(`curl -sSf --cacert %s -H "Authorization: Bearer $(cat %s/operator.token)" https://%s/v1/leases`, m.caFile, stateDir, machineIP)
	_, lease, _ := strings.Cut(m.run(`%s -H 'Content-Type: application/json' -d '{"ttlSeconds":900}'`, api), `"leaseID":"`)
	lease, _, _ = strings.Cut(lease, `"`)

	m.run("cat /dev/zero > %s/filler; true", stateDir)
	m.await(settle, "fairlead status | grep 'disk .* Down .*only 0 MiB are free'")
	// etcd has allocated its log in advance, so it takes some writing to exhaust it.
	m.run("head -c 900000 /dev/urandom > large")
	m.await(settle, "for i in 1 2 3 4 5; do kubectl create secret generic large-$(date +%%s%%N) --from-file=large || exit 0; done; false")
	m.await(settle, "fairlead status | grep 'server/etcd .*restarts'")
	t.Log(m.run("fairlead status"))

	m.run("rm %s/filler", stateDir)
	m.await(settle, "kubectl get --raw /readyz")
	m.awaitWorking(settle)
	endWrites()
	requests, errs := stopCrawl()
	t.Logf("%d requests, %d failed: %v", requests, len(errs), errs[:min(3, len(errs))])
	m.sources("any")
	m.run("%s/%s/renew -X POST", api, lease)
	if now := m.objects(); now != objects {
		t.Errorf("objects:\n%s\nwant:\n%s", now, objects)
	}
}
