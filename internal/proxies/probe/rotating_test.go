package probe_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"testing"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe"
)

func TestRotatingProxyIsProbedWithANewSessionAndNoExitAddress(t *testing.T) {
	t.Parallel()
	logins := make(chan string, 2)
	proxy := serve(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := (&http.Request{Header: http.Header{"Authorization": r.Header["Proxy-Authorization"]}}).BasicAuth()
		logins <- user + ":" + password
		_, _ = fmt.Fprintf(w, "192.0.2.%d", len(logins))
	})
	target := targetFor(t, endpoint(t, proxy), "http://probe.test/", func(p *crawl.Proxy, s *probe.Secrets) {
		p.Spec.Rotating, p.Spec.HealthCheck.Exit = true, &crawl.ExitCheck{Expect: "192.0.2.0/24", Unique: true}
		s.Credentials = url.UserPassword("bob-country-{country}-session-{session}", "pw_city-{city=paris}")
	})
	for _, probeOnce := range []func() probe.Result{
		func() probe.Result { return probe.Probe(t.Context(), target) },
		func() probe.Result { return probe.New(probe.Options{}).Probe(t.Context(), target) },
	} {
		if r := probeOnce(); r.Verdict != probe.Healthy || r.ExitIP != "" || target.Check.Exit.Unique {
			t.Fatalf("got %+v with %+v, want healthy without an exit address", r, target.Check.Exit)
		}
	}
	filled := regexp.MustCompile(`^bob-session-[0-9a-f]{8}:pw_city-paris$`)
	if first, second := <-logins, <-logins; first == second || !filled.MatchString(first) || !filled.MatchString(second) {
		t.Errorf("the proxy saw the logins %q and %q", first, second)
	}
}

func TestOneBlockedExitOfARotatingProxyIsNotReported(t *testing.T) {
	a := target("a", published(true), func(t *probe.Target) { t.Rotating = true })
	f := &fleet{targets: []probe.Target{a}, results: map[string]probe.Result{"a": {Verdict: probe.Blocked}}}
	run(t, f, func(t *testing.T) {
		after(2 * time.Minute)
		want(t, f, "four blocked exits")
		after(time.Minute)
		want(t, f, "every exit is blocked", probe.Blocked)
	})
}

func TestA429IsNotAFailure(t *testing.T) {
	t.Parallel()
	proxy := endpoint(t, serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) }))
	for u, want := range map[string]probe.Verdict{"http://probe.test/": probe.Blocked, "https://probe.test/": probe.RateLimited} {
		if r := probe.Probe(t.Context(), targetFor(t, proxy, u)); r.Verdict != want || !r.Throttled {
			t.Errorf("%s: got %+v, want %s and throttled", u, r, want)
		}
	}
	secure := httptest.NewTLSServer(http.HandlerFunc(echo))
	t.Cleanup(secure.Close)
	if r := probe.Probe(t.Context(), targetFor(t, endpoint(t, startForward(t).URL), secure.URL+"/status/429", trusting(secure))); r.Verdict != probe.Blocked || r.Throttled {
		t.Errorf("a 429 inside a tunnel: got %+v, want blocked and not throttled", r)
	}
}
