//go:build verify

package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// configure runs a command with the given input, and requires its outcome and a part of its output. It returns its
// standard output.
func (s *stack) configure(input, command string, succeeds bool, part string) string {
	s.t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(s.program, strings.Fields(command)...) // #nosec G204 -- the program under test
	cmd.Env = append(os.Environ(), "FAIRLEAD_API_URL="+s.http, "FAIRLEAD_TOKEN_FILE="+filepath.Join(s.dir, "operator.token"))
	cmd.Env = append(cmd.Env, s.env...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if all := string(out) + stderr.String(); (err == nil) != succeeds || !strings.Contains(all, part) || input != "" && strings.Contains(all, input) {
		s.t.Fatalf("fairlead %s: %v, want success %t with %q and without its input:\n%s", command, err, succeeds, part, all)
	}
	return strings.TrimSpace(string(out))
}

// checkSettingsCommands manages receivers, providers, tokens and sites. It requires an empty timeline.
func checkSettingsCommands(t *testing.T, s *stack) {
	cloud := hetzner.New(hetzner.Options{})
	t.Cleanup(cloud.Close)
	cloudAPI := httptest.NewServer(cloud)
	t.Cleanup(cloudAPI.Close)
	received := &output{ready: make(chan struct{})}
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(received, r.Body) }))
	t.Cleanup(hook.Close)

	hookURL := hook.URL + "/secret-path"
	s.configure("", "notify add pager "+hookURL, false, "never an argument")
	s.configure(hookURL, "notify add pager --types typo", false, "types may list only")
	s.configure(hookURL, "notify add pager", true, "whsec_")
	s.configure(hookURL, "notify ls", true, "pager   json")
	s.configure(hookURL, "notify test", true, "Delivered")
	// The starter has run without a receiver so far.
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: broken, namespace: default}, spec: {list: {secretRef: {name: missing}}}}`)

	add := "provider add hetzner --allowed-clients 127.0.0.0/8 --endpoint " + cloudAPI.URL + "/v1"
	s.configure("wrong-token", add, false, "InvalidCredentials")
	s.configure(hetzner.Token, add, true, "passed its check")
	s.createObject(`{apiVersion: crawl.example.com/v1alpha1, kind: ProxyPool, metadata: {name: cloud, namespace: default}, spec: {replicas: 1, template: {spec: {provider: hetzner}}}}`)
	s.awaitPool("cloud", "Ready ready=1 updated=1 draining=0")
	s.configure("", "provider ls", true, "default/cloud")
	instances := s.members("cloud", "{.status.instances[*].name}")
	s.configure("wrong", "provider add hetzner --replace-credential", false, "nothing was changed")
	s.configure(hetzner.Token, "provider add hetzner --replace-credential", true, "replaced the credential")
	s.configure("", "provider set hetzner --locations nbg1 --locations fsn1", true, "now has locations: [nbg1, fsn1]")
	s.configure("", "provider rm hetzner --yes", false, "has instances (1)")

	s.configure("", "token create shop --namespace=", false, "--namespace is empty")
	gateway := s.gatewayURL("")
	gateway.User = url.UserPassword("pool=cloud", s.configure("", "token create shop --max-leases 5", true, "only this once"))
	s.configure("", "token set shop --max-leases=", false, "--max-leases is empty")
	s.configure("", "token set shop --max-leases none --daily-bytes 1GB", true, "now has scopes: [crawler], byteLimit: {daily: 1GB}")
	awaitPage := func(part string) {
		t.Helper()
		eventually.Sees(t, "the gateway responds with "+part, time.Minute, func() (bool, string) {
			page := getThrough(t, gateway, s.echo)
			return strings.Contains(page, part), page
		})
	}
	awaitPage("127.")
	s.configure("", "sites set 127.0.0.1 --block --per-minute 6000", true, "now has perMinute: 6000, block: true")
	awaitPage("blocks the host")
	s.configure("", "sites unset 127.0.0.1 block per-minute --yes", true, "its entry")
	s.configure("", "token revoke shop", false, "this removes token shop")
	s.configure("", "token revoke shop --yes", true, "removed token shop")
	eventually.Sees(t, "the revoked token's attempts are listed", time.Minute, func() (bool, string) {
		getThrough(t, gateway, s.echo)
		list := s.fairlead("token", "ls")
		return strings.Contains(list, "127.0.0.1 (gateway)"), list
	})

	if diff := cmp.Diff(instances, s.members("cloud", "{.status.instances[*].name}")); diff != "" {
		t.Errorf("a new credential changed the instances (-before +after):\n%s", diff)
	}
	s.kubectl("delete", "proxypool", "cloud", "--cascade=foreground")
	s.configure("", "provider rm hetzner --yes", true, "and its credential")
	received.await(t, "pool-stalled")
	s.configure("", "notify rm pager --yes", true, "no notifications are sent")
	s.configure("", "notify test", false, "no receiver")
	eventually.Sees(t, "the timeline has each change", time.Minute, func() (bool, string) {
		timeline := s.fairlead("activity", "--who", "operator")
		return strings.Count(timeline, "operator") == 11 && !strings.Contains(timeline, "secret-path"), timeline
	})
	s.kubectl("delete", "proxypool", "broken")
}
