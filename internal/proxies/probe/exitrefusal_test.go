package probe_test

import (
	"net/http"
	"strings"
	"testing"

	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/proxies/tunnel"
)

func TestDenialByOurOwnSquidBlamesNoProxy(t *testing.T) {
	proxy := endpoint(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Squid-Error", "ERR_ACCESS_DENIED 0")
		w.WriteHeader(http.StatusForbidden)
	}))

	for _, u := range []string{"http://site.example/", "https://site.example/"} {
		target := targetFor(t, proxy, u)
		target.External = false

		if r := probe.Probe(t.Context(), target); r.Verdict != probe.Misconfigured || !strings.Contains(r.Message, "allowDestinations") {
			t.Errorf("%s: got %+v, want %s with the setting", u, r, probe.Misconfigured)
		}
	}
}

func TestProbeURLThatAnExitCannotFetchBlamesNoProxy(t *testing.T) {
	for header, says := range map[string]string{
		tunnel.HeaderUnroutable: "has no IPv6 address",
		tunnel.HeaderDenied:     "--allow-destinations",
	} {
		proxy := endpoint(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(header, "2001:db8::1")
			w.WriteHeader(http.StatusBadGateway)
		}))

		up := serve(t, echo)
		for _, u := range []string{up, strings.Replace(up, "http:", "https:", 1)} {
			r := probe.New(probe.Options{}).Probe(t.Context(), targetFor(t, proxy, u))
			if r.Verdict != probe.Misconfigured || !strings.Contains(r.Message, says) {
				t.Errorf("%s: got %+v, want %s with %q", u, r, probe.Misconfigured, says)
			}
		}
	}
}
