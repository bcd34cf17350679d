package server_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/sites"
)

func containsLine(text, line string) bool { return strings.Contains(text, line+"\n") }

func targetsFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "targets.yaml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// budgets applies the budgets of a targets file with the given content.
func (w *world) budgets(t *testing.T, content string) {
	t.Helper()

	targets, err := sites.Open(targetsFile(t, content), w.options.Log, w.clock)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	targets.Follow(ctx, w.options.Elector.SetBudgets)
}

func TestTargetsFile(t *testing.T) {
	w := newIdleWorld(t)
	for name, tt := range map[string]struct{ content, wantMsg string }{
		"not YAML":                 {"targets: [", "must be YAML"},
		"unknown field":            {"targets:\n- target: a.example\n  perProxyPerHour: 1\n", `line 3: unknown field "perProxyPerHour": an entry of targets has target, perProxyPerMinute`},
		"unknown list":             {"target:\n- target: a.example\n", `line 1: unknown field "target": the file has targets`},
		"a target alone":           {"targets:\n- a.example\n", "line 2: an entry of targets must be a mapping with the fields target, perProxyPerMinute"},
		"a list alone":             {"- target: a.example\n", "line 1: the file must be a mapping with the fields targets"},
		"field given twice":        {"targets:\n- target: a.example\n  target: b.example\n", "line 3"},
		"a word for a number":      {"targets:\n- {target: a.example, perProxyPerMinute: many}\n", "line 2"},
		"no target":                {"targets:\n- {target: a.example, perProxyPerMinute: 1}\n- {perProxyPerMinute: 1}\n", "line 3: target"},
		"a target with a space":    {"targets:\n- {target: a b, perProxyPerMinute: 1}\n", "line 2: target"},
		"a URL":                    {"targets:\n- {target: 'https://shop.example/', perProxyPerMinute: 1}\n", `line 2: target "https://shop.example/" is not a host`},
		"an address twice":         {"targets:\n- {target: '[::1]:443', perProxyPerMinute: 1}\n- {target: '::1', perProxyPerMinute: 1}\n", "line 3: target ::1 already has"},
		"no budget":                {"targets:\n- {target: a.example}\n", "line 2: a.example has no limit"},
		"a budget below 0":         {"targets:\n- {target: a.example, perProxyPerMinute: -1}\n", "line 2: perProxyPerMinute"},
		"an infinite budget":       {"targets:\n- {target: a.example, perProxyPerMinute: .inf}\n", "line 2: perProxyPerMinute"},
		"no number":                {"targets:\n- {target: a.example, perProxyPerMinute: .nan}\n", "line 2: perProxyPerMinute"},
		"target given twice":       {"targets:\n- {target: a.example, perProxyPerMinute: 1}\n- {target: A.example., perProxyPerMinute: 1}\n", "line 3: target a.example already has an entry on line 2"},
		"a second document":        {"targets: []\n---\ntargets: []\n", "second document"},
		"a rate of 0":              {"targets:\n- {target: a.example, perMinute: 0}\n", "line 2: perMinute of a.example must be a number above 0"},
		"an empty rate":            {"targets:\n- target: a.example\n  maxConcurrent: 1\n  perMinute:\n", "line 4: perMinute must be a number"},
		"half a request":           {"targets:\n- {target: a.example, maxConcurrent: 1.5}\n", "line 2: maxConcurrent of a.example must be a whole number"},
		"an unknown scope":         {"targets:\n- {target: a.example, retryAfter: 60}\n", "line 2: retryAfter of a.example must be proxy or site"},
		"an unquoted pattern":      {"targets:\n- target: *.a.example\n  perMinute: 1\n", "quotes around a target that starts with *"},
		"an invalid pattern":       {"targets:\n- {target: 'a.*', perMinute: 1}\n", `line 2: target "a.*" is not a pattern`},
		"subdomains of a pattern":  {"targets:\n- {target: '*.a.example', includeSubdomains: true, perMinute: 1}\n", "line 2: includeSubdomains requires a domain"},
		"subdomains of an address": {"targets:\n- {target: 192.0.2.1, includeSubdomains: true, perMinute: 1}\n", "line 2: includeSubdomains requires a domain"},
		"subdomains given twice":   {"targets:\n- {target: '*.a.example', perMinute: 1}\n- {target: a.example, includeSubdomains: true, perMinute: 1}\n", "line 3: target *.a.example already has an entry on line 2"},
		"only subdomains":          {"targets:\n- {target: a.example, includeSubdomains: true}\n", "line 2: a.example has no limit"},
		"no way to connect":        {"targets:\n- {target: a.example, requireIntercept: true, intercept: false}\n", "line 2: a.example has both requireIntercept and intercept: false"},
		"an empty pool":            {"targets:\n- target: a.example\n  perMinute: 1\n  pool:\n", "line 4: pool must be a name"},
		"a list of pools":          {"targets:\n- {target: a.example, pool: [a, b]}\n", "line 2: pool must be a name"},
		"options for a pool":       {"targets:\n- {target: a.example, pool: 'a,country=de'}\n", "line 2: pool must be a name"},
		"spaces between pools":     {"targets:\n- {target: a.example, pool: a > b}\n", "line 2: pool must be a name"},
		"an unfinished order":      {"targets:\n- {target: a.example, pool: a>}\n", "line 2: pool must be a name"},
		"an order of alternatives": {"targets:\n- {target: a.example, pool: a|b>c}\n", "line 2: pool must be a name"},
		"nine pools in order":      {"targets:\n- {target: a.example, pool: a>b>c>d>e>f>g>h>i}\n", "up to 8 pools"},
		"an empty block":           {"targets:\n- target: a.example\n  perMinute: 1\n  block:\n", "line 4: block must be true or false"},
		"a blocked pool":           {"targets:\n- {target: a.example, block: true, pool: a}\n", "line 2: a.example has both block and pool"},
		"a tunnel for nothing":     {"targets:\n- {target: a.example, requestsPerTunnel: 0}\n", "line 2: requestsPerTunnel of a.example must be a number above 0"},
		"half a request a tunnel":  {"targets:\n- {target: a.example, requestsPerTunnel: 1.5}\n", "line 2: requestsPerTunnel of a.example must be a whole number"},
		"an empty ban rule":        {"targets:\n- target: a.example\n  bans: [{}]\n", "line 3: a ban rule requires"},
		"a misspelt ban field":     {"targets:\n- target: a.example\n  bans: [{text: x}]\n", `line 3: unknown field "text"`},
		"a word for a status":      {"targets:\n- target: a.example\n  bans: [{status: [403, 4xx]}]\n", "line 3: status must be a number"},
		"a rule for every page":    {"targets:\n- target: a.example\n  bans: [{status: 200}]\n", "line 3: status 200 alone"},
		"an invalid header name":   {"targets:\n- target: a.example\n  bans: [{header: a b}]\n", "line 3: header must be"},
	} {
		t.Run(name, func(t *testing.T) {
			path := targetsFile(t, tt.content)
			if _, err := sites.Open(path, w.options.Log, w.clock); err == nil || !strings.Contains(err.Error(), tt.wantMsg) || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want an error with %q and the file", err, tt.wantMsg)
			}
		})
	}
	t.Run("a file that is missing is an error", func(t *testing.T) {
		if _, err := sites.Open(filepath.Join(t.TempDir(), "none"), w.options.Log, w.clock); err == nil {
			t.Error("no error")
		}
	})
}

func TestTargetsFileIsReloaded(t *testing.T) {
	w := newIdleWorld(t)
	path := targetsFile(t, "targets: [{target: Shop.Example, perProxyPerMinute: 1.5}]")

	targets, err := sites.Open(path, w.options.Log, clock.RealClock{})
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var applied [][]lease.Budget
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		targets.Follow(ctx, func(b []lease.Budget) {
			mu.Lock()
			defer mu.Unlock()
			applied = append(applied, b)
		})
	}()
	defer func() { cancel(); <-ended }()
	written := 0
	write := func(content string) {
		t.Helper()
		written++
		at := time.Now().Add(time.Duration(written) * time.Second) // two writes may share a tick of the file system's clock
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	write("targets: [{target: '', perProxyPerMinute: 1}]")
	eventually.Until(t, "the log says what is wrong", func() bool { return w.logs("line 1: target must be a host") })
	write("")
	eventually.Until(t, "the empty file is refused", func() bool { return w.logs("it is empty") })
	write("# none any more")
	eventually.Until(t, "the budgets are gone", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(applied) == 2
	})

	if diff := cmp.Diff([][]lease.Budget{{{Target: "shop.example", Alias: "www.shop.example", PerProxyPerMinute: 1.5}}, nil}, applied); diff != "" {
		t.Errorf("budgets (-want +got):\n%s", diff)
	}
}
