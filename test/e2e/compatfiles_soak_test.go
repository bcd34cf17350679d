//go:build soak

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakCompatUpgradeOfFilesAndOwnAddresses is the upgrade test for the data that release b3c5607e began to store:
// the files that its commands write, their last valid versions, backups that hold them, and own addresses that share
// a process.
func TestSoakCompatUpgradeOfFilesAndOwnAddresses(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V060).Run(t, func(t *testing.T, release compat.Release) {
		withOwnAddresses(t, func() { upgradeFilesFrom(t, release) })
	})
}

// withOwnAddresses runs test in a process with a network namespace that has the addresses 203.0.113.1 to 4, because
// an own address cannot be on loopback. The user namespace makes that possible without root.
func withOwnAddresses(t *testing.T, test func()) {
	const (
		inside = "FAIRLEAD_TEST_OWN_ADDRESSES"
		script = `ip link set lo up; for i in 1 2 3 4; do ip address add 203.0.113.$i/32 dev lo; done; exec "$@"`
	)

	if os.Getenv(inside) != "" {
		test()
		return
	}

	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := exec.Command("unshare", "--net", "--map-root-user", "sh", "-ec", script, "sh", self, "-test.run", only, "-test.v")
	cmd.Dir = "test/e2e"
	cmd.Env = append(os.Environ(), inside+"=1", "FAIRLEAD_BINARY="+program)

	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("in the network namespace: %v\n%s", err, out)
	}
}

func upgradeFilesFrom(t *testing.T, release compat.Release) {
	cloud := hetzner.New(hetzner.Options{})
	t.Cleanup(cloud.Close)
	cloudAPI := httptest.NewServer(cloud)
	t.Cleanup(cloudAPI.Close)

	received := &output{ready: make(chan struct{})}
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(received, r.Body) }))
	t.Cleanup(hook.Close)

	// The commands change only the providers file in the state directory.
	s := newServer(t)
	providers := slices.Index(s.flags, "--providers")
	s.flags = slices.Delete(s.flags, providers, providers+2)
	t.Cleanup(s.stopOwnAddresses)

	s.program = localtest.Program(t, release.Program())
	s.start()
	s.configure("", "provider add own --addresses 203.0.113.1-203.0.113.4 --allow-destinations 127.0.0.1", true, "")
	s.configure(hetzner.Token, "provider add hetzner --allowed-clients 127.0.0.0/8 --endpoint "+cloudAPI.URL+"/v1", true, "")
	s.configure("", "pool create own --provider own --replicas 3", true, "")
	s.configure("", "pool create cloud --provider hetzner --replicas 1", true, "")
	s.configure("", "sites set shop.example --per-minute 120 --ban-status 200 --ban-body captcha", true, "")
	s.configure(hook.URL, "notify add ops", true, "")
	token := s.configure("", "token create shop --max-leases 5", true, "")
	revoked := s.configure("", "token create former", true, "")
	s.configure("", "token revoke former --yes", true, "")

	// state checks that the configuration is in effect, and returns what an upgrade must not change.
	state := func() map[string]string {
		t.Helper()
		s.awaitPool("own", "Ready ready=3 updated=3 draining=0")
		s.awaitPool("cloud", "Ready ready=1 updated=1 draining=0")
		s.awaitPageAs("pool=own", token, "203.0.113.")
		s.awaitPageAs("pool=cloud", token, "127.")
		s.awaitPageAs("pool=own", revoked, "token")
		s.configure("", "sites shop.example", true, "120")
		s.configure("", "sites shop.example", true, "captcha")
		s.configure("", "notify test", true, "Delivered")

		all := s.readFiles("operator.token", "gateway-ca.crt", "last-valid/tokens.yaml", "last-valid/targets.yaml", "last-valid/providers.yaml")
		all["cloud"] = fmt.Sprint(slices.Sorted(slices.Values(cloud.Resources())))
		all["processes"] = fmt.Sprint(s.listeningProcesses("own"))
		all["own"] = fmt.Sprint(s.members("own", "{.metadata.name} {.status.ip} {.status.specHash} {.status.instances[*].incarnation}"))

		return all
	}
	before := state()
	wantState := func(when string) {
		t.Helper()

		if diff := cmp.Diff(before, state()); diff != "" {
			t.Fatalf("%s (-before +after):\n%s", when, diff)
		}
	}

	if processes := s.listeningProcesses("own"); len(processes) != 1 {
		t.Fatalf("processes = %v, want one for all own addresses", processes)
	}

	s.renewDailyBackup()
	backup := s.newestBackup()
	written := s.readFiles("tokens.yaml", "targets.yaml", "providers.yaml")
	s.stop()

	// With invalid files, the configuration can come only from the versions that the release stored.
	write(t, s.dir, map[string]string{"tokens.yaml": written["tokens.yaml"] + "\n]", "targets.yaml": "]", "providers.yaml": "]"})
	s.program = program
	s.start()
	tokens := before["last-valid/tokens.yaml"]
	before["last-valid/tokens.yaml"] = s.readFiles("last-valid/tokens.yaml")["last-valid/tokens.yaml"] // such a start rewrites it
	wantState("after an upgrade with invalid files")
	s.stop()

	write(t, s.dir, written)
	s.start()
	before["last-valid/tokens.yaml"] = tokens
	wantState("with the files that the release wrote")

	// The current commands edit the release's entries, and the current provider manages addresses in its process.
	s.configure("", "sites set shop.example --max-concurrent 4", true, "perMinute: 120")
	s.configure("", "token revoke shop --yes", true, "removed token shop")
	s.configure(hetzner.Token, "provider add hetzner --replace-credential", true, "replaced the credential")
	s.kubectl("scale", "proxypool/own", "--replicas=4")
	s.awaitPool("own", "Ready ready=4 updated=4 draining=0")
	shared := s.listeningProcesses("own")
	s.kubectl("delete", "proxypool/own", "--cascade=foreground", "--timeout=3m")
	eventually.Sees(t, "the shared processes exit", time.Minute, func() (bool, string) {
		left := slices.DeleteFunc(slices.Clone(shared), func(pid string) bool {
			command, _ := os.ReadFile("/proc/" + pid + "/cmdline") // it is empty or missing after an exit
			return len(command) == 0
		})

		return len(left) == 0, fmt.Sprint(left)
	})
	s.stop()

	// On a new machine, everything comes from the release's backup. Own addresses get new instances.
	s.remove(".")
	s.start()
	s.runOwnBinary("restore", "--take-over", backup)
	s.stop()
	s.start()

	after := state()
	before["own"] = after["own"]
	before["processes"] = after["processes"]

	if diff := cmp.Diff(before, after) + cmp.Diff(written, s.readFiles("tokens.yaml", "targets.yaml", "providers.yaml")); diff != "" {
		t.Errorf("after the restore (-before +after):\n%s", diff)
	}
}

// listeningProcesses returns the distinct PIDs that listen on the addresses of a pool's members.
func (s *stack) listeningProcesses(pool string) (pids []string) {
	s.t.Helper()

	for _, address := range s.members(pool, "{.status.ip}:{.status.port}") {
		out, err := exec.Command("ss", "-Hltnp", "src", address).CombinedOutput()
		_, rest, found := strings.Cut(string(out), "pid=")

		if err != nil || !found {
			s.t.Fatalf("nothing listens on %s: %v\n%s", address, err, out)
		}

		pid, _, _ := strings.Cut(rest, ",")
		pids = append(pids, pid)
	}

	return slices.Compact(slices.Sorted(slices.Values(pids)))
}

// stopOwnAddresses stops the stack, and then the proxies of the provider that `fairlead provider add own` creates.
func (s *stack) stopOwnAddresses() {
	if s.running() {
		s.stop()
	}

	p, err := process.New(process.Options{Settings: process.Settings{StateDir: filepath.Join(s.dir, "providers", "own")}, ClusterID: "any"})
	if err == nil {
		err = p.DeleteAll(context.Background())
	}

	if err != nil {
		s.t.Errorf("stop the own addresses: %v", err)
	}
}

// awaitPageAs requests the stack's site through the gateway with a token, until the response contains part.
func (s *stack) awaitPageAs(user, token, part string) {
	s.t.Helper()
	gateway := s.gatewayURL("")
	gateway.User = url.UserPassword(user, token)

	eventually.Sees(s.t, user+" gets "+part, time.Minute, func() (bool, string) {
		page := getThrough(s.t, gateway, s.echo)
		return strings.Contains(page, part), page
	})
}
