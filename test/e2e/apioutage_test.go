//go:build verify

package e2e

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/bolt"
)

func testAPIServesItsJournalWithoutKubernetes(t *testing.T) {
	config := localtest.ControlPlane(t)
	free := testutil.ReserveAddresses(t, 3)
	server, err := url.Parse(config.Host)
	if err != nil {
		t.Fatal(err)
	}
	config.Host = "https://" + free[0]
	s := &stack{t: t, dir: t.TempDir(), http: "http://" + free[1]}
	if err := os.WriteFile(filepath.Join(s.dir, "operator.token"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	journal := filepath.Join(s.dir, "leases.db")
	leases := journalTwoLeases(t, journal)
	launchComponent(t, "api", config, free[2], "default", "--http-address", free[1], "--leases", journal)
	answers := func(method, path, body string, code int, text string) {
		t.Helper()
		eventually.Sees(t, method+" "+path, time.Minute, func() (bool, string) {
			got, answer := s.request(method, path, body)
			return got == code && strings.Contains(string(answer), text), string(answer)
		})
	}
	awaitStatus(t, s.http+"/healthz", http.StatusOK)
	answers(http.MethodPost, "/v1/leases/"+leases[0].ID+"/renew", "{}", http.StatusOK, `"proxyHealthy":true`)
	answers(http.MethodDelete, "/v1/leases/"+leases[1].ID, "", http.StatusNoContent, "")
	answers(http.MethodPost, "/v1/leases", "{}", http.StatusServiceUnavailable, "Kubernetes API")
	for _, path := range []string{"/readyz", "/v1/proxies/default/a", "/v1/addons", "/"} {
		answers(http.MethodGet, path, "", http.StatusServiceUnavailable, "Kubernetes API")
	}

	newRelay(t, free[0], server.Host)
	awaitStatus(t, s.http+"/readyz", http.StatusOK)
	awaitStatus(t, s.http+"/v1/proxies", http.StatusOK) // Temporal is still unavailable

	for _, path := range []string{"/v1/addons", "/", "/login"} { // this API has no tokens
		answers(http.MethodGet, path, "", http.StatusForbidden, "--tokens")
	}
	answers(http.MethodPost, "/v1/leases/"+leases[1].ID+"/renew", "{}", http.StatusNotFound, "unknown_lease")
}

func journalTwoLeases(t *testing.T, path string) []lease.Lease {
	t.Helper()
	journal, err := bolt.New(path, localtest.Quiet()).Lead(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	e, err := lease.Open(t.Context(), journal, lease.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.Close() }()
	e.Sync([]lease.Candidate{
		{Key: "default/a", UID: "a", Host: "127.0.0.1", Port: 1, MaxLeases: 1, Healthy: true},
		{Key: "default/b", UID: "b", Host: "127.0.0.1", Port: 2, MaxLeases: 1, Healthy: true},
	})
	grant, err := e.Acquire(t.Context(), lease.Request{Client: "crawler", TTL: time.Hour, Count: 2})
	if err != nil {
		t.Fatal(err)
	}
	return grant.Leases
}
