package connect

import (
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestADefaultNameOmitsWhatMayBeSecret(t *testing.T) {
	machine, _ := os.Hostname()

	for command, want := range map[string]string{
		"":                                    "connect",
		"scrapy crawl shop -o items.json":     "scrapy crawl shop",
		"/usr/bin/python3 ./jobs/crawl.py":    "python3 crawl.py",
		"curl https://shop.example/?key=1234": "curl",
		"env KEY=1234 crawl":                  "env",
		"crawl --password hunter2":            "crawl",
	} {
		if got := defaultName(strings.Fields(command)); got != want+" on "+machine {
			t.Errorf("%q: name = %q, want %q on %s", command, got, want, machine)
		}
	}
}

func TestSummary(t *testing.T) {
	for response, want := range map[string]string{
		`{"connections": 3, "requests": 9, "served": 7, "addresses": 4, "refused": {"no_proxy": 2}, "waits": {
			"site": {"total": 9e9, "longest": 42e8, "host": "shop.example"}, "proxy": {"total": 5e9, "longest": 5e9, "host": "cdn.example"}}}`: "" +
			"9 requests, 7 pages served, 4 addresses, 0 B; refused: 2 no_proxy; direct: db.example:5432; waited up to 4.2s for the limit of shop.example",
		`{"connections": 2, "tunnels": 1, "addresses": 1}`: "at least 1 opaque tunnel, 1 address, 0 B; direct: db.example:5432",
		`{"connections": 3, "requests": 4, "served": 2, "addresses": 1, "hosts": {"a": {"bytes": 5, "served": true, "failed": true},
			"b": {"bytes": 900, "served": true}, "c": {"bytes": 7}, "d": {"failed": true}}}`: "" +
			"4 requests, 2 pages served, 1 address, 0 B; most traffic: b 900 B, c 7 B, a 5 B; direct: db.example:5432\nevery request failed for d",
		`{"connections": 3, "hosts": {"a": {"failed": true, "advice": {"message": "Its certificate is bad", "command": "trust a"}}}}`: "" +
			"0 requests, 0 pages served, 0 addresses, 0 B; most traffic: a 0 B; direct: db.example:5432\nIts certificate is bad\n  trust a",
		"no answer": "2 connections, 0 B; direct: db.example:5432",
	} {
		r := newTestRelay(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, strings.NewReplacer("9e9", "9000000000", "42e8", "4200000000", "5e9", "5000000000").Replace(response))
		})
		r.connections.Store(2)
		r.log.once(kindDirect, "db.example:5432", "")

		line, problems := r.summary(t.Context())
		failed, _, _ := strings.Cut(strings.Join(problems, "\n"), ". ")

		if got := strings.TrimSpace(line + "\n" + failed); got != want {
			t.Errorf("summary = %q, want %q", got, want)
		}
	}
}

func TestTheSummaryNamesTheClientTimeoutUnlessTheCrawlerWasInterrupted(t *testing.T) {
	r := newTestRelay(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"timeouts": {"requests": 8, "after": 10000000000}}`)
	})
	signaled, cancel := context.WithCancel(t.Context())
	cancel()

	for _, tt := range []struct {
		command        string
		signaled, want bool
	}{
		{command: "scrapy", want: true},
		{command: "scrapy", signaled: true},
		{signaled: true, want: true},
	} {
		ctx := t.Context()
		if tt.signaled {
			ctx = signaled
		}

		r.trust.command = tt.command
		_, problems := r.summary(ctx)

		if got := strings.Contains(strings.Join(problems, ""), "pass --client-timeout 10s"); got != tt.want {
			t.Errorf("%+v: problems = %q", tt, problems)
		}
	}
}

func TestTheSummarySuggestsPlainModeIfNoWaitHelped(t *testing.T) {
	for holds, want := range map[string]string{
		`{"refused": 8, "longest": 115000000000}`: "the gateway held 8 refused requests for up to 1m55s, and waiting did not help. " +
			"To get each refusal at once, pass --plain",
		`{"refused": 8, "served": 1}`: "",
		`{}`:                          "",
	} {
		r := newTestRelay(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"holds": `+holds+`}`)
		})

		if _, problems := r.summary(t.Context()); strings.Join(problems, "") != want {
			t.Errorf("%s: problems = %q, want %q", holds, problems, want)
		}
	}
}
