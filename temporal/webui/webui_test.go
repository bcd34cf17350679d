package webui_test

import (
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"example.com/fairlead/temporal/webui"
)

const oldPage = `<meta http-equiv="content-security-policy" content="script-src 'strict-dynamic'">`

// oldServer responds like the UI server of the Temporal CLI 1.7.0, which returns its page for every unknown path.
func oldServer(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Set-Cookie", "_csrf=token")

	switch {
	case r.URL.Path == "/api/v1/settings":
		_, _ = io.WriteString(w, `{"Version":"2.49.1"}`)
	case r.URL.Path == "/render", strings.HasPrefix(r.URL.Path, "/api/"):
		_, _ = io.WriteString(w, r.Method+" "+r.URL.RequestURI())
	default:
		w.Header().Set("Content-Type", "text/html")
		_, _ = io.WriteString(w, oldPage)
	}
}

func request(t *testing.T, server http.HandlerFunc, method, target string) *httptest.ResponseRecorder {
	t.Helper()

	handler, err := webui.New(server)
	if err != nil {
		t.Fatal(err)
	}

	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), method, target, http.NoBody))

	return response
}

func find(t *testing.T, pattern, page string) string {
	t.Helper()

	matches := regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1)
	if len(matches) != 1 {
		t.Fatalf("%d matches of %s, want 1, in:\n%s", len(matches), pattern, page)
	}

	return matches[0][1]
}

func TestThePolicyAllowsThePagesScriptsAndNoOtherHost(t *testing.T) {
	const wantHeader = "connect-src 'self'; font-src 'self' data:; frame-src 'self'; img-src 'self' data:; media-src 'self'; style-src 'self' 'unsafe-inline'"

	for _, target := range []string{"/", "/namespaces", "/namespaces/default/workflows?query=x", "/namespaces/default/workflows/proxy%2Fdefault%2Fa.js"} {
		response := request(t, oldServer, http.MethodGet, target)
		page := response.Body.String()
		hash := sha256.Sum256([]byte(find(t, `(?s)<script>(.*?)</script>`, page)))
		want := "script-src 'self' 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"

		if got := find(t, `http-equiv="content-security-policy" content="(.*?)"`, page); got != want {
			t.Errorf("the policy in %s is %q, want %q", target, got, want)
		}

		if got := response.Header().Get("Content-Security-Policy"); got != wantHeader {
			t.Errorf("the policy in the header of %s is %q, want %q", target, got, wantHeader)
		}

		if got := response.Header().Get("Set-Cookie"); got != "_csrf=token" {
			t.Errorf("the cookie of %s is %q, want the server's", target, got)
		}
	}
}

func TestOnlyEmbeddedAssetsAreServed(t *testing.T) {
	entry := find(t, `import\("(.*/start\..*?)"\)`, request(t, oldServer, http.MethodGet, "/").Body.String())

	for target, want := range map[string]int{entry: 200, "/favicon.ico": 200, "/_app/immutable/missing.js": 404, "/apple-touch-icon.png": 404} {
		if got := request(t, oldServer, http.MethodGet, target).Code; got != want {
			t.Errorf("status of %s = %d, want %d", target, got, want)
		}
	}
}

func TestCallsReachTheServerUnchanged(t *testing.T) {
	for target, method := range map[string]string{"/api/v1/namespaces/default/workflows/a%2Fb/signal/sync": http.MethodPost, "/render?content=x": http.MethodGet} {
		if got, want := request(t, oldServer, method, target).Body.String(), method+" "+target; got != want {
			t.Errorf("the server received %q, want %q", got, want)
		}
	}
}

func TestOnlyALabelLosesItsPadding(t *testing.T) {
	markdown := func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<style nonce="n">body { padding: 1rem }</style><main>apply</main>`)
	}

	for query, want := range map[string]bool{"inline=true": true, "compact=true": true, "compact=false": false} {
		page := request(t, markdown, http.MethodGet, "/render?content=apply&"+query).Body.String()

		if got := strings.Contains(find(t, `<style nonce="n">(.*)</style><main>apply`, page), "padding: 0"); got != want {
			t.Errorf("with %s, the padding is removed = %t, want %t:\n%s", query, got, want, page)
		}
	}
}

func TestTheSettingsDisableOutsideRequests(t *testing.T) {
	const want = `{"DisableNewsFetch":true,"NotifyOnNewVersion":false,"Version":"2.49.1"}`

	if got := request(t, oldServer, http.MethodGet, "/api/v1/settings").Body.String(); got != want {
		t.Errorf("settings = %s, want %s", got, want)
	}
}

func TestAPageShowsWhyTheServerIsUnavailable(t *testing.T) {
	unavailable := func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no pod is ready", http.StatusBadGateway) }

	if got := request(t, unavailable, http.MethodGet, "/"); got.Code != http.StatusBadGateway || got.Body.String() != "no pod is ready\n" {
		t.Errorf("response = %d %q, want the server's", got.Code, got.Body)
	}
}
