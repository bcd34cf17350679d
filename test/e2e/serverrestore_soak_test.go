//go:build soak

package e2e

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/fakes/hetzner"
)

func TestSoakServerReturnsFromItsNewestBackupAlone(t *testing.T) {
	cloud := hetzner.New(hetzner.Options{})
	t.Cleanup(cloud.Close)
	api := httptest.NewServer(cloud)
	t.Cleanup(api.Close)
	s := newServer(t)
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
	s.runOwnBinary("restore", "--yes", backup)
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
