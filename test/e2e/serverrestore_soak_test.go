//go:build soak

package e2e

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakServerReturnsFromItsNewestBackupAlone(t *testing.T) {
	t.Parallel()

	cloud := hetzner.New(hetzner.Options{})
	t.Cleanup(cloud.Close)
	api := httptest.NewServer(cloud)
	t.Cleanup(api.Close)
	s := newIsolatedServer(t)
	providers := slices.Index(s.flags, "--providers")
	s.flags = slices.Delete(s.flags, providers, providers+2)
	s.start()
	write(t, s.dir, map[string]string{
		"hetzner.token": hetzner.Token,
		"targets.yaml":  "targets: [{target: shop.example, perMinute: 120}]",
		"providers.yaml": fmt.Sprintf(`providers: [{name: cloud, type: hetzner, hetzner: {tokenFile: %q, endpoint: %q, locations: [fsn1], allowedClients: [127.0.0.0/8]}}]`,
			filepath.Join(s.dir, "hetzner.token"), api.URL+"/v1"),
	})
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: cloud, namespace: default}, spec: {replicas: 1, template: {spec: {provider: cloud}}}}`)
	state := func() map[string]string {
		s.awaitPool("cloud", "Ready ready=1 updated=1 draining=0")
		s.crawl("pool=cloud", "curl", "-fsS", s.echo)
		all := map[string]string{"cloud": strings.Join(slices.Sorted(slices.Values(cloud.Resources())), " "), "limits": s.fairlead("sites", "shop.example")}
		for _, name := range []string{"operator.token", "tokens.yaml", "gateway-ca.crt", "gateway-ca.key"} {
			data, err := os.ReadFile(filepath.Join(s.dir, name))
			if err != nil {
				t.Fatal(err)
			}
			all[name] = string(data)
		}
		return all
	}
	before, backup := state(), filepath.Join(t.TempDir(), "newest.backup")
	if err := os.Link(s.renewDailyBackup(), backup); err != nil {
		t.Fatal(err)
	}
	s.stop()
	if err := os.RemoveAll(s.dir); err != nil {
		t.Fatal(err)
	}

	s.start()
	s.fairlead("restore", "--take-over", backup)
	s.awaitPool("cloud", "Ready ready=1 updated=1 draining=0")
	// The restart also has to survive files that the running server tolerates.
	s.stop()
	write(t, s.dir, map[string]string{"targets.yaml": "", "providers.yaml": "providers: [{name: cloud, type: hetzner, hetzner: {typo: 1}}]"})
	s.start()
	if diff := cmp.Diff(before, state()); diff != "" {
		t.Errorf("after the restore (-want +got):\n%s", diff)
	}
	if status := s.fairlead("status"); !strings.Contains(status, "Failure: Component providers-file") || !strings.Contains(status, "Failure: Component targets-file") {
		t.Errorf("the invalid files are not on the attention list:\n%s", status)
	}
}

func TestSoakServerWithoutPoolsIsBackedUp(t *testing.T) {
	t.Parallel()

	s := newIsolatedServer(t)
	s.start()
	s.awaitBackupRow("Up", "none is written")
	s.fairlead("token", "create", "shop")
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: demo, namespace: default}, spec: {replicas: 1, template: {spec: {provider: process}}}}`)
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")
	s.renewDailyBackup()
	s.stop()

	// A lost etcd displaces no backup, and needs attention until it is restored.
	s.remove("etcd")
	s.start()
	s.awaitBackupRow("Down", "restore "+s.dir)
	s.fairlead("restore", "--take-over", s.newestBackup())
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")

	s.kubectl("delete", "proxypool/demo", "--cascade=foreground", "--timeout=3m")
	s.fairlead("token", "revoke", "shop", "--yes")
	s.fairlead("token", "create", "blog")
	s.fairlead("sites", "set", "shop.example", "--per-minute", "120")
	want := s.readFiles("tokens.yaml", "targets.yaml")

	// A start writes a backup at once.
	s.stop()
	s.start()
	s.awaitBackupRow("Up", ".backup")
	backup := s.newestBackup()

	if aside, _ := filepath.Glob(filepath.Join(s.dir, "backups", "before-emptied-*.backup")); len(aside) != 1 {
		t.Errorf("backups from before the deletion = %v, want one", aside)
	}

	s.stop()
	s.remove(".")
	s.start()
	s.fairlead("restore", "--take-over", backup)

	if diff := cmp.Diff(want, s.readFiles("tokens.yaml", "targets.yaml")); diff != "" {
		t.Errorf("after the restore (-want +got):\n%s", diff)
	}

	if pools := s.kubectl("get", "proxypools", "-o", "name"); pools != "" {
		t.Errorf("pools = %q, want none", pools)
	}

	s.awaitBackupRow("Up", ".backup")
}

func TestSoakServerReturnsWithTheCertificateInItsBackup(t *testing.T) {
	t.Parallel()

	site := httptest.NewTLSServer(http.NotFoundHandler())
	site.Close()

	key, err := x509.MarshalPKCS8PrivateKey(site.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	s := newIsolatedServer(t)
	s.flags = append(s.flags, "--gateway-tls-cert", filepath.Join(s.dir, "fullchain.pem"), "--gateway-tls-key", filepath.Join(s.dir, "privkey.pem"))
	write(t, s.dir, map[string]string{
		"fullchain.pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw})),
		"privkey.pem":   string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
	})
	s.start()
	s.fairlead("pool", "import", "vendor", s.vendorList(1), "--kubeconfig", s.kubeconfig, "--timeout=3m")
	s.renewDailyBackup()

	backup := s.newestBackup()
	files := []string{"fullchain.pem", "privkey.pem", "operator.token", "tokens.yaml", "gateway-ca.crt"}
	want := s.readFiles(files...)
	s.stop()
	s.remove(".")

	if out, err := s.tryFairlead(s.flags...); err == nil || !strings.Contains(out, "--files-only --state-dir "+s.dir) {
		t.Fatalf("a start without the certificate: %v, want an error with the remedy:\n%s", err, out)
	}

	if err := os.Mkdir(s.dir, 0o700); err != nil {
		t.Fatal(err)
	}

	s.fairlead("restore", "--yes", backup, "--files-only", "--state-dir", s.dir)
	s.start()
	s.fairlead("restore", "--take-over", backup)
	s.awaitPool("vendor", "Ready ready=1 updated=1 draining=0")
	s.fairlead("connect", "--", "curl", "-fsS", "--noproxy", "", s.echo)

	if diff := cmp.Diff(want, s.readFiles(files...)); diff != "" {
		t.Errorf("after the restore (-want +got):\n%s", diff)
	}
}

// newIsolatedServer returns a `fairlead server` with the provider "process". Only its own commands find it, so the test
// may be parallel.
func newIsolatedServer(t *testing.T) *stack {
	site := httptest.NewServer(local.EchoHandler())
	t.Cleanup(site.Close)

	s := newStack(t)
	s.asServer(site.URL)
	s.env = append(s.env, "KUBECONFIG="+s.kubeconfig)

	dir := t.TempDir()
	write(t, dir, map[string]string{"providers.yaml": fmt.Sprintf("providers: [{name: process, type: process, process: {stateDir: %q}}]\n", proxiesDir(s.dir))})
	s.flags = append(s.flags, "--providers", filepath.Join(dir, "providers.yaml"))

	return s
}

func (s *stack) awaitBackupRow(state, message string) {
	s.t.Helper()
	eventually.Sees(s.t, "the backup is "+state+" with "+message, time.Minute, func() (bool, string) {
		status := s.fairlead("status")
		for row := range strings.Lines(status) {
			if fields := strings.Fields(row); len(fields) > 2 && fields[0] == "backup" {
				return fields[1] == state && strings.Contains(row, message), row
			}
		}

		return false, status
	})
}

// newestBackup returns a copy of the newest daily backup, which outlives the state directory.
func (s *stack) newestBackup() string {
	s.t.Helper()

	daily, _ := filepath.Glob(filepath.Join(s.dir, "backups", "fairlead-????-??-??.backup"))
	if len(daily) == 0 {
		s.t.Fatal("the server has no daily backup")
	}

	saved := filepath.Join(s.t.TempDir(), "newest.backup")
	if err := os.Link(slices.Max(daily), saved); err != nil {
		s.t.Fatal(err)
	}

	return saved
}

// remove deletes paths in the state directory.
func (s *stack) remove(names ...string) {
	s.t.Helper()

	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil {
			s.t.Fatal(err)
		}
	}
}

// readFiles returns the content of files in the state directory.
func (s *stack) readFiles(names ...string) map[string]string {
	s.t.Helper()
	files := map[string]string{}

	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			s.t.Fatal(err)
		}

		files[name] = string(data)
	}

	return files
}

// vendorList returns a file with n entries, which are logins of one working proxy.
func (s *stack) vendorList(n int) string {
	address := startProxy(s.t).Host

	var list strings.Builder
	for i := range n {
		fmt.Fprintf(&list, "%s:user-%d:password\n", address, i)
	}

	dir := s.t.TempDir()
	write(s.t, dir, map[string]string{"list.txt": list.String()})

	return filepath.Join(dir, "list.txt")
}
