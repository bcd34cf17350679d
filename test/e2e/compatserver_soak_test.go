//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakCompatUpgradeOfServerBansAndPrices is the upgrade test for the data that release d1edd719 began to store.
func TestSoakCompatUpgradeOfServerBansAndPrices(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V050).Run(t, upgradeServerFrom)
}

func upgradeServerFrom(t *testing.T, release compat.Release) {
	t.Parallel()

	const banned = `{"target":"banned.test"}`
	s := newServer(t)
	s.program = localtest.Program(t, release.Program())
	s.start()
	s.usePricedPool("kept", "EUR")
	id, _ := s.acquire(banned)
	if code, body := s.request(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"banned"}`); code >= http.StatusMultipleChoices {
		t.Fatalf("report a ban: %d %s", code, body)
	}
	s.release(id)
	backedUp := s.serverState()
	if len(backedUp.Bans) != 1 || backedUp.Bans[0].ExitIP == "" {
		t.Fatalf("bans = %+v, want one with an exit address", backedUp.Bans)
	}
	backup := s.renewDailyBackup()
	// Once its pool is deleted, a price exists only in the lease journal.
	s.usePricedPool("deleted", "USD")
	s.kubectl("delete", "proxypool/deleted", "--cascade=foreground", "--timeout=3m")
	before := s.serverState()
	if len(before.Cost) != 2 {
		t.Fatalf("cost = %+v, want one in EUR and one in USD", before.Cost)
	}
	s.stop()

	s.program = program
	s.start()
	// Edit twice. The first edit may be handled by the workflow run that the released binary started, and the
	// second by the run that follows it.
	for _, n := range []string{"2", "3"} {
		s.patchAndReconcile("proxypool/kept", `{"spec":{"maxSurge":`+n+`}}`)
	}
	s.wantServerState("after the upgrade", before)
	s.wantNoMatch(banned, noMatch{InCooldown: 1})
	s.crawl("pool=kept", "curl", "-fsS", s.echo)
	s.stop()

	// Without both databases, the objects, bans and usage can come only from the backup.
	for _, name := range []string{"etcd", "leases.db"} {
		if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	s.start()
	s.runOwnBinary("restore", "--take-over", backup)
	s.awaitPool("kept", "Ready ready=1 updated=1 draining=0")
	s.wantServerState("after the restore", backedUp)
	s.wantNoMatch(banned, noMatch{InCooldown: 1})
	s.crawl("pool=kept", "curl", "-fsS", s.echo)
}

// newServer returns a stack that runs `fairlead server` with a process provider. It probes a site on loopback.
func newServer(t *testing.T) *stack {
	site := httptest.NewServer(local.EchoHandler())
	t.Cleanup(site.Close)
	s, dir := newStack(t), t.TempDir()
	s.asServer(site.URL)
	write(t, dir, map[string]string{"providers.yaml": fmt.Sprintf("providers: [{name: process, type: process, process: {stateDir: %q}}]\n", proxiesDir(s.dir))})
	s.flags = append(s.flags, "--providers", filepath.Join(dir, "providers.yaml"))

	return s
}

// usePricedPool creates a pool of one proxy, sends a request through it, and waits until the price is stored.
func (s *stack) usePricedPool(name, currency string) {
	s.t.Helper()
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: %s, namespace: default},
  spec: {replicas: 1, price: {currency: %s, perGB: "1000"}, template: {spec: {provider: process}}}}`, name, currency)
	s.awaitPool(name, "Ready ready=1 updated=1 draining=0")
	s.crawl("pool="+name, "curl", "-fsS", s.echo)
	// The API stores the prices when it counts instance time.
	eventually.Sees(s.t, "the request and the instance are counted", time.Minute, func() (bool, string) {
		var usage client.Usage
		s.call(http.MethodGet, "/v1/usage?period=all&pool=default/"+name, "", &usage)
		return usage.Total.Succeeded == 1 && usage.Total.InstanceSeconds > 0, fmt.Sprintf("%+v", usage.Total)
	})
}

// renewDailyBackup makes the server write today's backup again, and returns its path.
func (s *stack) renewDailyBackup() (file string) {
	s.t.Helper()
	await := func() {
		eventually.Within(s.t, "the daily backup exists", time.Minute, func() bool {
			file = filepath.Join(s.dir, "backups", "fairlead-"+time.Now().UTC().Format(time.DateOnly)+".backup")
			_, err := os.Stat(file)
			return err == nil
		})
	}
	await()
	if err := os.Remove(file); err != nil {
		s.t.Fatal(err)
	}
	await()
	return file
}

// serverState is what neither an upgrade nor a restore may change.
type serverState struct {
	Processes []string
	Proxies   []string
	Files     map[string]string
	Bans      []client.AddressBan
	Cost      []client.Cost
}

func (s *stack) serverState() serverState {
	s.t.Helper()
	var bans client.AddressBans
	var usage client.Usage
	s.call(http.MethodGet, "/v1/bans", "", &bans)
	// The cost of probes grows while the stack is idle.
	s.call(http.MethodGet, "/v1/usage?period=all&client=operator", "", &usage)
	for i, ban := range bans.Bans {
		// The journal stores milliseconds, and downtime postpones the end of a cooldown.
		bans.Bans[i].BannedAt, bans.Bans[i].Until = ban.BannedAt.Truncate(time.Millisecond), time.Time{}
	}
	state := serverState{
		Processes: s.processes(),
		Proxies:   s.members("kept", "{.metadata.name} {.status.ip} {.status.specHash} {.status.instances[*].incarnation}"),
		Files:     map[string]string{},
		Bans:      bans.Bans,
	}
	if usage.Cost != nil {
		state.Cost = usage.Cost.Total
	}
	for _, name := range []string{"operator.token", "gateway-ca.crt"} {
		data, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			s.t.Fatal(err)
		}
		state.Files[name] = string(data)
	}
	return state
}

func (s *stack) wantServerState(when string, want serverState) {
	s.t.Helper()
	eventually.Sees(s.t, "the server's state is whole "+when, time.Minute, func() (bool, string) {
		diff := cmp.Diff(want, s.serverState())
		return diff == "", diff
	})
}
