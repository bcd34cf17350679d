package plaintext_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"

	"example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/netnstest"
	"example.com/fairlead/internal/pkg/plaintext"
)

// The hosts file has no search list, so it also has the short names of Services. All these addresses are public.
const (
	hosts = netnstest.Private + " vpn.example.com mixed.example.com\n" +
		netnstest.Public + " example.com mixed.example.com printer.internal api.svc.example.com other\n" +
		netnstest.Public + " api.ops.svc api.ops.svc.cluster.local\n" +
		netnstest.Public + " api api.ops api.ops.svc.corp.example\n" +
		"203.0.113.8 other.ops.svc.corp.example\n"
	resolvConf = "search ops.svc.corp.example svc.corp.example corp.example\nnameserver 127.0.0.1\n"
)

// get sends a request, and returns "sent" if the server has responded, "refused", or "failed" after a connection error.
func get(t *testing.T, transport http.RoundTripper, address, token string) string {
	t.Helper()

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}

	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}

	response, err := (&http.Client{Transport: transport}).Do(request)

	switch {
	case errors.Is(err, client.ErrPlaintext):
		return "refused"
	case err != nil:
		return "failed"
	}

	_ = response.Body.Close()

	return "sent"
}

func TestOnlyPrivateAddressesAndServicesGetAToken(t *testing.T) {
	if !netnstest.Inside(t, hosts, resolvConf) {
		return
	}

	port := netnstest.Serve(t, func(http.ResponseWriter, *http.Request) {})

	for host, want := range map[string]struct{ outside, inPod string }{
		"127.0.0.1":                         {"sent", "sent"},
		"0.0.0.0":                           {"sent", "sent"},
		netnstest.Private:                   {"sent", "sent"},
		"vpn.example.com":                   {"sent", "sent"},
		"mixed.example.com":                 {"sent", "sent"}, // at its private address
		"100.64.0.1":                        {"failed", "failed"},
		"169.254.7.7":                       {"failed", "failed"},
		"[fd00::7]":                         {"failed", "failed"},
		"100.128.0.1":                       {"refused", "refused"},
		"[2001:db8::7]":                     {"refused", "refused"},
		netnstest.Public:                    {"refused", "refused"},
		"[::ffff:" + netnstest.Public + "]": {"refused", "refused"},
		"example.com":                       {"refused", "refused"},
		"printer.internal":                  {"refused", "refused"},
		"api.svc.example.com":               {"refused", "refused"},
		"other":                             {"refused", "refused"}, // not at the address of that Service
		"api.ops.svc":                       {"sent", "sent"},
		"API.ops.svc.cluster.local.":        {"sent", "sent"},
		"api.ops.svc.corp.example":          {"refused", "sent"},
		"api.ops":                           {"refused", "sent"},
		"api":                               {"refused", "sent"},
	} {
		for pod, want := range map[string]string{"": want.outside, "10.96.0.1": want.inPod} {
			t.Setenv("KUBERNETES_SERVICE_HOST", pod)

			if got := get(t, plaintext.Guard(&http.Transport{}, false), "http://"+host+port, "secret"); got != want {
				t.Errorf("%s with KUBERNETES_SERVICE_HOST=%s: %s, want %s", host, pod, got, want)
			}
		}
	}
}

func TestNoDetourTakesATokenToAPublicAddress(t *testing.T) {
	if !netnstest.Inside(t, hosts, resolvConf) {
		return
	}

	var tokens atomic.Int32

	port := netnstest.Serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			tokens.Add(1)
		}
	})
	public := "http://example.com" + port
	private := "http://vpn.example.com" + port

	// A client retains the header in a redirect to the same name. The test certificate is for example.com.
	secure := httptest.NewTLSServer(http.RedirectHandler(public, http.StatusFound))
	defer secure.Close()

	redirected := secure.Client().Transport.(*http.Transport) // it dials secure for example.com:443
	direct := plaintext.Guard(&http.Transport{}, false)
	through := func(proxy string) http.RoundTripper {
		return plaintext.Guard(&http.Transport{Proxy: func(*http.Request) (*url.URL, error) { return url.Parse(proxy) }}, false)
	}

	for _, test := range []struct {
		name             string
		transport        http.RoundTripper
		url, token, want string
	}{
		{"no token", direct, public, "", "sent"},
		{"the idle connection of a request without a token", direct, public, "secret", "refused"},
		{"allowed", plaintext.Guard(&http.Transport{}, true), public, "secret", "sent"},
		{"a redirect from https", plaintext.Guard(redirected, false), "https://example.com", "secret", "refused"},
		{"a private proxy and target", through(private), private, "secret", "sent"},
		{"a Service that only the proxy resolves", through(private), "http://api.other.svc", "secret", "sent"},
		{"a public proxy", through(public), private, "secret", "refused"},
		{"a public proxy for a Service", through(public), "http://api.ops.svc", "secret", "refused"},
		{"a proxy to a public target", through(private), public, "secret", "refused"},
		{"a proxy to a partly public target", through(private), "http://mixed.example.com", "secret", "refused"},
		{"a proxy to an unknown target", through(private), "http://unknown.example.com", "secret", "refused"},
	} {
		got := get(t, test.transport, test.url, test.token)

		arrived := tokens.Swap(0) > 0
		if wantArrived := test.want == "sent" && test.token != ""; got != test.want || arrived != wantArrived {
			t.Errorf("%s: %s, and the token arrived: %t; want %s", test.name, got, arrived, test.want)
		}
	}
}
