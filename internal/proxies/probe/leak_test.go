package probe

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"
)

func TestKnownLeakOutlastsAnInconclusiveProbe(t *testing.T) {
	now := time.Unix(1, 0)
	s := newState(Target{Check: Check{SuccessThreshold: 1, FailureThreshold: 1}}, now, 0)

	for _, step := range []struct{ result, want Verdict }{
		{LeaksClient, LeaksClient}, {TargetDown, LeaksClient}, {Blocked, LeaksClient}, {Healthy, Healthy}, {Blocked, Blocked},
	} {
		s.record(Result{Verdict: step.result}, now)

		if got := s.transition().Verdict; got != step.want {
			t.Errorf("after %s: verdict = %s, want %s", step.result, got, step.want)
		}
	}
}

func TestOnlyAResponseOfTheEchoURLClearsAKnownLeak(t *testing.T) {
	// The proxy answers for every host, and its response has no forwarding header.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/down" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(proxy.Close)

	address := netip.MustParseAddrPort(proxy.Listener.Addr().String())

	for path, want := range map[string]Verdict{"/down": LeaksClient, "/up": Healthy} {
		target := Target{
			Proxy:     Endpoint{Scheme: "http", Host: address.Addr().String(), Port: int32(address.Port())},
			Check:     Check{URLs: []string{"http://probe.test/"}, Quorum: 1, ExpectedStatus: http.StatusOK, Timeout: time.Minute},
			Published: Published{Known: true, Healthy: true, Verdict: LeaksClient},
		}
		target.Check.Exit.EchoURL = "http://probe.test" + path

		if got := Probe(t.Context(), target); got.Verdict != want {
			t.Errorf("echo URL %s: result = %+v, want %s", path, got, want)
		}
	}
}
