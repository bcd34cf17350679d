package server_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/tokenstore"
)

// withTokens returns a world with one token per name. A token's scope is its name without trailing digits.
func withTokens(t *testing.T, names ...string) (w *world, path string, as map[string]func(*http.Request)) {
	t.Helper()
	w = newWorld(t, proxy("demo", withCredentials), authSecret())
	path = filepath.Join(t.TempDir(), "tokens.yaml")
	as = map[string]func(*http.Request){}
	var entries []string
	for _, name := range names {
		plain, hash := tokenstore.Generate()
		as[name] = withBearer(plain)
		entries = append(entries, entryFor(name, hash))
	}
	writeTokens(t, path, entries...)
	w.options.Tokens = w.openTokens(path)
	w.build()
	return w, path, as
}

func (w *world) openTokens(path string) *tokenstore.Store {
	w.t.Helper()

	tokens, err := tokenstore.Open(path, "", w.options.Log, w.clock)
	if err != nil {
		w.t.Fatal(err)
	}
	return tokens
}

func entryFor(name, hash string) string {
	return fmt.Sprintf("- {name: %s, sha256: %s, scopes: [%s]}\n", name, hash, strings.TrimRight(name, "0123456789"))
}

func writeTokens(t *testing.T, path string, entries ...string) {
	t.Helper()
	if err := os.WriteFile(path, []byte("tokens:\n"+strings.Join(entries, "")), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestRoutesEnforceScopes(t *testing.T) {
	w, _, as := withTokens(t, "crawler1", "crawler2", "operator", "read")
	plain, _ := tokenstore.Generate()
	as["a stranger"], as["nobody"] = withBearer(plain), func(*http.Request) {}
	as["somebody with a password"] = func(r *http.Request) { r.SetBasicAuth("operator", "c4nary") }

	id := w.lease(`{"target":"shop.example"}`, as["crawler1"])
	tests := []struct {
		method, path, body string
		codes              map[string]int
	}{
		{"GET", "/v1/proxies", "", map[string]int{"crawler1": 200, "operator": 200, "read": 200, "a stranger": 401, "nobody": 401, "somebody with a password": 401}},
		{"GET", "/metrics", "", map[string]int{"crawler1": 200, "operator": 200, "read": 200, "nobody": 401}},
		{"POST", "/v1/leases", `{"ttl":1}`, map[string]int{"crawler1": 400, "operator": 400, "read": 403, "a stranger": 401}},
		{"POST", "/v1/leases/" + id + "/renew", "", map[string]int{"crawler1": 200, "crawler2": 404, "operator": 200, "read": 403, "nobody": 401}},
		{"POST", "/v1/leases/" + id + "/report", `{"result":"ok"}`, map[string]int{"crawler1": 204, "crawler2": 404, "operator": 204, "read": 403}},
		{"DELETE", "/v1/leases/" + id, "", map[string]int{"crawler2": 204, "read": 403, "nobody": 401}},
		{"POST", "/v1/proxies/crawl/demo/cooldowns", `{"seconds":1}`, map[string]int{"crawler1": 403, "operator": 201, "read": 403, "nobody": 401}},
		{"DELETE", "/v1/proxies/crawl/demo/cooldowns", "", map[string]int{"crawler1": 403, "operator": 204, "read": 403}},
		{"POST", "/v1/proxies/crawl/demo/replace", "", map[string]int{"crawler1": 403, "operator": 202, "read": 403, "a stranger": 401}},
		{"GET", "/healthz", "", map[string]int{"nobody": 200}},
		{"GET", "/readyz", "", map[string]int{"nobody": 200}},
		{"GET", "/openapi.yaml", "", map[string]int{"nobody": 200}},
	}
	for _, tt := range tests {
		for who, code := range tt.codes {
			if r := w.do(tt.method, tt.path, tt.body, as[who]); r.code != code {
				t.Errorf("%s %s by %s: %d %s, want %d", tt.method, tt.path, who, r.code, r.text, code)
			}
		}
	}
	got := map[string]any{}
	for _, who := range []string{"crawler1", "crawler2", "operator", "read"} {
		got[who] = w.do(http.MethodGet, "/v1/leases", "", as[who]).field(t, "count")
	}
	want := map[string]any{"crawler1": 1.0, "crawler2": 0.0, "operator": 1.0, "read": 1.0}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("a crawler sees its own leases only:\n%s", diff)
	}
	if r := w.do(http.MethodDelete, "/v1/leases/"+id, "", as["crawler1"]); r.code != http.StatusNoContent || w.active() != 0 {
		t.Errorf("release by its owner: %d, %d leases left", r.code, w.active())
	}
}

func TestFailedAuthenticationsAreRateLimited(t *testing.T) {
	w, _, as := withTokens(t, "operator")
	from := func(address string, edits ...func(*http.Request)) reply {
		return w.do(http.MethodGet, "/v1/proxies", "", append(edits, func(r *http.Request) { r.RemoteAddr = address })...)
	}
	exhaustLimit := func(address string) {
		t.Helper()
		for i := range 20 {
			if r := from(address, withBearer("guess")); r.code != http.StatusUnauthorized {
				t.Fatalf("guess %d of %s: %d %s", i, address, r.code, r.text)
			}
		}
	}
	exhaustLimit("203.0.113.7:1000")
	for _, same := range []string{"203.0.113.7:1000", "203.0.113.7:2000", "[::ffff:203.0.113.7]:1000"} {
		if r := from(same); r.code != http.StatusTooManyRequests || r.field(t, "error") != "too_many_failures" || r.header.Get("Retry-After") != "3" {
			t.Errorf("%s: %d %v %s", same, r.code, r.header, r.text)
		}
	}
	if r := from("203.0.113.7:1000", as["operator"]); r.code != http.StatusOK {
		t.Errorf("a good token: %d %s", r.code, r.text)
	}
	if r := from("203.0.113.8:1000"); r.code != http.StatusUnauthorized {
		t.Errorf("another address: %d", r.code)
	}
	w.advance(3 * time.Second)
	if r := from("203.0.113.7:1000"); r.code != http.StatusUnauthorized {
		t.Errorf("3 s later: %d", r.code)
	}
	exhaustLimit("[2001:db8:1:2::1]:1000")
	if r := from("[2001:db8:1:2:ffff::2]:1000"); r.code != http.StatusTooManyRequests {
		t.Errorf("another address of the same network: %d", r.code)
	}
	if r := from("[2001:db8:1:3::1]:1000"); r.code != http.StatusUnauthorized {
		t.Errorf("another network: %d", r.code)
	}
}

func TestTokenQuotaIsEnforced(t *testing.T) {
	w := newWorld(t, proxy("demo", func(p *crawl.Proxy) { p.Spec.MaxLeases = 10 }), proxy("other", withOneLease, region("us")))
	path := filepath.Join(t.TempDir(), "tokens.yaml")
	bounded, hash := tokenstore.Generate()
	free, freeHash := tokenstore.Generate()
	entry := fmt.Sprintf("- {name: bounded, sha256: %s, scopes: [crawler], quota: {leases: 2, waiting: 1}}\n", hash)
	writeTokens(t, path, entry, entryFor("crawler", freeHash))
	w.options.Tokens = w.openTokens(path)
	w.build()
	refused := func(r reply) {
		t.Helper()
		if r.code != http.StatusTooManyRequests || r.field(t, "error") != "quota_exceeded" {
			t.Errorf("%d %s", r.code, r.text)
		}
	}
	w.lease(`{"selector":{"region":"us"}}`, withBearer(free))
	w.lease(`{}`, withBearer(bounded))
	refused(w.acquire(`{"count":2}`, withBearer(bounded)))
	replies := w.startWaiting(`{"selector":{"region":"us"},"waitSeconds":1}`, withBearer(bounded))
	refused(w.acquire(`{"waitSeconds":1}`, withBearer(bounded)))
	w.advance(time.Second)
	awaitReply(t, replies)
	w.lease(`{}`, withBearer(bounded))
	refused(w.acquire(`{}`, withBearer(bounded)))
	w.lease(`{}`, withBearer(free))
	w.lease(`{}`, withBearer(free))
	if text := w.do(http.MethodGet, "/metrics", "", withBearer(free)).text; !containsLine(text, `lease_requests_total{outcome="quota"} 3`) {
		t.Errorf("refusals are not counted:\n%s", text)
	}
}

func TestUnauthorizedSetsWWWAuthenticate(t *testing.T) {
	w, _, _ := withTokens(t, "operator")
	r := w.do(http.MethodGet, "/v1/proxies", "")
	if got := r.header.Get("WWW-Authenticate"); got != `Bearer realm="fairlead"` {
		t.Errorf("WWW-Authenticate: %q", got)
	}
}

var emptyTokenFiles = []string{"", "# none yet\n", "null", "{}", "---\n", "tokens:\n", "tokens: []"}

func TestTokensFileIsReloaded(t *testing.T) {
	w, path, as := withTokens(t, "operator")
	code := func(who func(*http.Request)) int { return w.do(http.MethodGet, "/v1/proxies", "", who).code }
	// A change takes effect after one second. The modification time is advanced explicitly, because two writes
	// may fall in the same tick of the file system's clock.
	written := 0
	change := func(content string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		written++
		at := time.Now().Add(time.Duration(written) * time.Second)
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
		w.advance(time.Second)
	}
	plain, hash := tokenstore.Generate()

	change("tokens: [{name: operator, sha256: short, scopes: [operator]}]")
	if got := code(as["operator"]); got != http.StatusOK {
		t.Errorf("an invalid file locked the operator out: %d", got)
	}
	if !strings.Contains(w.log.String(), "64 hexadecimal digits") {
		t.Error("the log does not say what is wrong with the file")
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	w.advance(time.Second)
	if got := code(as["operator"]); got != http.StatusOK {
		t.Errorf("a file that is gone locked the operator out: %d", got)
	}
	change("tokens:\n" + entryFor("read", hash))
	if got := code(withBearer(plain)); got != http.StatusOK {
		t.Errorf("the new token is unknown: %d", got)
	}
	if got := code(as["operator"]); got != http.StatusUnauthorized {
		t.Errorf("the removed token still works: %d", got)
	}
	for _, empty := range emptyTokenFiles {
		change("tokens:\n" + entryFor("read", hash))
		before := code(withBearer(plain))
		change(empty)
		got := []int{before, code(withBearer(plain)), code(func(*http.Request) {})}
		if diff := cmp.Diff([]int{200, 401, 401}, got); diff != "" {
			t.Errorf("the token before and after the file became %q, and no token:\n%s", empty, diff)
		}
	}
}

func TestTokensFile(t *testing.T) {
	_, hash := tokenstore.Generate()
	_, other := tokenstore.Generate()
	dir := t.TempDir()
	w := newWorld(t)
	for name, tt := range map[string]struct{ content, wantMsg string }{
		"not YAML":               {"tokens: [", "must be YAML"},
		"unknown field":          {"tokens: [{name: a, sha256: " + hash + ", scope: [read]}]", `: unknown field "tokens[0].scope": the fields are byteLimit, name, namespaces, quota, scopes, sha256`},
		"unknown list":           {"token: []", `: unknown field "token": the fields are tokens`},
		"no name":                {"tokens: [{sha256: " + hash + ", scopes: [read]}]", "tokens[0]: name"},
		"name with a space":      {"tokens: [{name: a b, sha256: " + hash + ", scopes: [read]}]", "tokens[0]: name"},
		"a token, not a hash":    {"tokens: [{name: a, sha256: fairlead_c4nary, scopes: [read]}]", "sha256 of a"},
		"no scopes":              {"tokens: [{name: a, sha256: " + hash + "}]", "scopes of a"},
		"unknown scope":          {"tokens: [{name: a, sha256: " + hash + ", scopes: [root]}]", `"root"`},
		"quota of another kind":  {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], quota: {proxies: 1}}]", `: unknown field "tokens[0].quota.proxies": the fields are leases, waiting`},
		"zero quota":             {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], quota: {leases: 0}}]", "quota of a: leases is 0: must be at least 1"},
		"negative quota":         {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], quota: {waiting: -1}}]", "quota of a: waiting is -1"},
		"limit without a unit":   {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], byteLimit: {daily: 5}}]", `byteLimit of a: daily: "5" must be a positive number`},
		"empty limit":            {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], byteLimit: {}}]", "byteLimit of a: set daily, monthly or both"},
		"reset day 32":           {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], byteLimit: {monthly: 5GB, resetDay: 32}}]", "byteLimit of a: resetDay must be between 1 and 31"},
		"reset of a daily limit": {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], byteLimit: {daily: 5GB, resetDay: 2}}]", "requires monthly"},
		"weekly limit":           {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], byteLimit: {weekly: 5GB}}]", "the fields are daily, monthly"},
		"second document":        {"tokens: []\n---\ntokens: []", "a second document begins in line 2"},
		"empty token":            {"tokens: [{name: a, sha256: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855, scopes: [read]}]", "hash of an empty token"},
		"no namespaces":          {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], namespaces: []}]", "namespaces of a: list at least one"},
		"null namespaces":        {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], namespaces: null}]", "namespaces of a: list at least one"},
		"misspelled namespaces":  {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], namespace: [a]}]", `unknown field "tokens[0].namespace"`},
		"namespaces as text":     {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], namespaces: a}]", "must be a list of strings"},
		"wildcard namespace":     {"tokens: [{name: a, sha256: " + hash + ", scopes: [read], namespaces: ['*']}]", `"*" is not a namespace`},
		"limited operator":       {"tokens: [{name: a, sha256: " + hash + ", scopes: [read, operator], namespaces: [a]}]", "operator scope cannot be limited"},
		"name given twice":       {"tokens:\n" + entryFor("read", hash) + entryFor("read", other), "tokens[1]"},
		"hash given twice":       {"tokens:\n" + entryFor("read", hash) + entryFor("operator", strings.ToUpper(hash)), "tokens[1]"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(dir, "tokens.yaml")
			if err := os.WriteFile(path, []byte(tt.content), 0o600); err != nil {
				t.Fatal(err)
			}

			_, err := tokenstore.Open(path, "", w.options.Log, w.clock)
			if err == nil || !strings.Contains(err.Error(), tt.wantMsg) || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want an error with %q and the file", err, tt.wantMsg)
			}
			if err != nil && strings.Contains(err.Error(), "c4nary") {
				t.Errorf("the error reveals a token: %v", err)
			}
		})
	}
	t.Run("a file that is missing is an error", func(t *testing.T) {
		if _, err := tokenstore.Open(filepath.Join(dir, "none"), "", w.options.Log, w.clock); err == nil {
			t.Error("no error")
		}
	})
}

func TestOnlyOmittingTheTokensFileDisablesAuthentication(t *testing.T) {
	w, path, _ := withTokens(t)
	for _, empty := range emptyTokenFiles {
		if err := os.WriteFile(path, []byte(empty), 0o600); err != nil {
			t.Fatal(err)
		}
		w.options.Tokens = w.openTokens(path)
		w.build()
		if r := w.do(http.MethodGet, "/v1/whoami", "", withBearer("")); r.code != http.StatusUnauthorized {
			t.Errorf("tokens file %q: %d %s, want 401", empty, r.code, r.text)
		}
	}
	w.options.Tokens = w.openTokens("")
	w.build()
	if r := w.do(http.MethodGet, "/v1/proxies", ""); r.code != http.StatusOK || !w.logs("WARNING") {
		t.Errorf("without a file: %d, log %s", r.code, w.log)
	}
}
