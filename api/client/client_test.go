package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/api/client/clienttest"
)

// proxyNamed returns a proxy that the tests never connect to.
func proxyNamed(name string) *clienttest.Proxy {
	return &clienttest.Proxy{
		Namespace: "crawl", Name: name, Scheme: "http", Host: "127.0.0.1", Port: 3128, URL: "http://127.0.0.1:3128",
		Attributes: map[string]string{"region": "local"}, Username: "crawler", Password: "c4nary",
	}
}

// bubble runs a subtest in a synctest bubble.
func bubble(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// newClient returns a client of api with a fixed jitter of 0.5.
func newClient(t *testing.T, api *clienttest.API, edit ...func(*client.Options)) *client.Client {
	t.Helper()
	o := client.Options{URL: "http://api.test", HTTPClient: api.Client(t), Jitter: func() float64 { return 0.5 }}
	for _, e := range edit {
		e(&o)
	}
	return must(client.New(o))(t)
}

// must returns a function that yields v, or fails the test if err is set.
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func mustClose(t *testing.T, l *client.Lease) {
	t.Helper()
	if err := l.Close(context.WithoutCancel(t.Context())); err != nil {
		t.Error(err)
	}
}

// closeAfter closes l after d. The test's cleanup waits for it.
func closeAfter(t *testing.T, d time.Duration, l *client.Lease) {
	var done sync.WaitGroup
	done.Go(func() {
		time.Sleep(d)
		mustClose(t, l)
	})
	t.Cleanup(done.Wait)
}

func bodies(t *testing.T, asked []clienttest.Asked) []map[string]any {
	t.Helper()
	var all []map[string]any
	for _, q := range asked {
		var body map[string]any
		if err := json.Unmarshal([]byte(q.Body), &body); err != nil {
			t.Fatalf("body %q: %v", q.Body, err)
		}
		all = append(all, body)
	}
	return all
}

func TestNewRejectsInvalidOptions(t *testing.T) {
	for name, o := range map[string]client.Options{
		"no URL":         {},
		"no scheme":      {URL: "127.0.0.1:8090"},
		"another scheme": {URL: "ftp://api.test"},
		"two tokens":     {URL: "http://api.test", Token: "a", TokenFile: "b"},
	} {
		if _, err := client.New(o); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestErrorsMatchSentinels(t *testing.T) {
	for code, test := range map[string]struct {
		status int
		class  error
	}{
		"lease_expired":     {410, client.ErrExpired},
		"proxy_gone":        {410, client.ErrProxyGone},
		"unknown_lease":     {404, client.ErrUnknownLease},
		"unauthorized":      {401, client.ErrUnauthorized},
		"too_many_failures": {429, client.ErrUnauthorized},
		"forbidden":         {403, client.ErrForbidden},
		"quota_exceeded":    {429, client.ErrQuota},
		"budget_exceeded":   {429, client.ErrBudget},
		"unavailable":       {503, client.ErrUnavailable},
		"stopping":          {503, client.ErrUnavailable},
		"no_leader":         {503, client.ErrUnavailable},
	} {
		bubble(t, code, func(t *testing.T) {
			api := clienttest.New()
			api.Instead = func(w http.ResponseWriter, _ *http.Request) bool {
				w.Header().Set("Retry-After", "3")
				clienttest.Refuse(w, test.status, code, "what and what to do")
				return true
			}
			c := newClient(t, api, func(o *client.Options) { o.Patience = -1 })
			_, err := c.Renew(t.Context(), "x", 0)
			var refusal *client.Error
			if !errors.Is(err, test.class) || !errors.As(err, &refusal) {
				t.Fatalf("error = %v", err)
			}
			want := &client.Error{Status: test.status, Code: code, Message: "what and what to do", RequestID: "request-1", RetryAfter: 3 * time.Second}
			if diff := cmp.Diff(want, refusal); diff != "" {
				t.Errorf("the refusal (-want +got):\n%s", diff)
			}
			if !strings.Contains(err.Error(), "lease x") || !strings.Contains(err.Error(), "what and what to do (request request-1)") {
				t.Errorf("the message lacks the lease or the remedy: %v", err)
			}
		})
	}
}

func TestNonAPIResponseIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := clienttest.New()
		api.Instead = func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(http.StatusTeapot)
			return true
		}
		_, err := newClient(t, api).List(t.Context())
		if err == nil || !strings.Contains(err.Error(), "not a Fairlead API response: HTTP 418") {
			t.Errorf("error = %v", err)
		}
	})
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := clienttest.New()
		api.Instead = func(w http.ResponseWriter, r *http.Request) bool {
			http.Redirect(w, r, "http://elsewhere.test/v1/leases", http.StatusTemporaryRedirect)
			return true
		}
		c := newClient(t, api, func(o *client.Options) { o.Token = "secret" })
		if _, err := c.List(t.Context()); err == nil || len(api.Asked("")) != 1 {
			t.Errorf("error = %v, asked %v", err, api.Asked(""))
		}
	})
}

func TestFormattingOmitsCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := must(newClient(t, clienttest.New(proxyNamed("a"))).Acquire(t.Context(), client.Request{}))(t)
		defer mustClose(t, l)
		if got := l.Proxy().URL().String(); got != "http://crawler:c4nary@127.0.0.1:3128" {
			t.Errorf("URL = %s", got)
		}
		var out strings.Builder
		for _, h := range []slog.Handler{slog.NewTextHandler(&out, nil), slog.NewJSONHandler(&out, nil)} {
			slog.New(h).Info("lent", "lease", l, "proxy", l.Proxy())
		}
		for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
			_, _ = fmt.Fprintf(&out, format, l.Proxy())
		}
		if !strings.Contains(out.String(), "crawl/a at http://127.0.0.1:3128") || strings.Contains(out.String(), "c4nary") {
			t.Errorf("printed: %s", out.String())
		}
	})
}
