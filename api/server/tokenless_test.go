package server_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/go-chi/chi/v5"
	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
)

// servedWithoutTokens has the routes that an API without tokens serves. Every other route must refuse.
var servedWithoutTokens = []string{
	"GET /healthz", "GET /readyz", "GET /metrics", "GET /openapi.yaml", "POST /v1/webhooks/{host}",
	"GET /v1/proxies", "GET /v1/proxies/{namespace}/{name}", "GET /v1/usage",
	"GET /v1/leases", "POST /v1/leases", "DELETE /v1/leases/{id}",
	"POST /v1/leases/{id}/expire", "POST /v1/leases/{id}/renew", "POST /v1/leases/{id}/report", "POST /v1/sessions/{name}/report",
	"GET /v1/gateway", "POST /v1/gateway/reserve", "POST /v1/gateway/sync", "POST /v1/gateway/feed", "POST /v1/gateway/turn",
	"POST /v1/gateway/pace/wait", "POST /v1/gateway/pace/observe", "POST /v1/gateway/pace/findings",
	"PUT /v1/gateway/heartbeat", "PUT /v1/gateway/traffic/{batch}",
}

// privateAddon is a name that no route may reveal.
const privateAddon = "payroll"

var pathParameter = regexp.MustCompile(`{\w+}`)

// newTokenlessWorld returns an API without a tokens file that manages one add-on.
func newTokenlessWorld(t *testing.T, discoveryToken string) *world {
	w := newWorld(t, proxy("demo"), addon(privateAddon))

	tokens, err := tokenstore.Open("", discoveryToken, w.options.Log, w.clock)
	if err != nil {
		t.Fatal(err)
	}

	w.options.Tokens = tokens
	w.options.Addons = &server.Addons{Cache: w.cluster, Objects: w.cluster, Live: w.cluster, Sets: &sets{}}
	w.build()

	return w
}

// callEveryRoute returns each route's response to a request without a body.
func (w *world) callEveryRoute(edits ...func(*http.Request)) map[string]reply {
	w.skipOpenAPI = true
	replies := map[string]reply{}

	err := chi.Walk(w.handler, func(method, pattern string, _ http.Handler, _ ...func(http.Handler) http.Handler) error {
		replies[method+" "+pattern] = w.do(method, pathParameter.ReplaceAllString(pattern, "1"), "", edits...)

		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}

	return replies
}

func namesTokensFlag(r reply) bool {
	return r.code == http.StatusForbidden && strings.Contains(r.text, "--tokens")
}

func TestAnAPIWithoutTokensServesOnlyLeasing(t *testing.T) {
	w := newTokenlessWorld(t, "")
	w.handler.Mount(func(r chi.Router) { r.Get("/v1/leases/new", func(http.ResponseWriter, *http.Request) {}) })

	var served []string

	for route, got := range w.callEveryRoute(withBearer("any")) {
		if !namesTokensFlag(got) {
			served = append(served, route)
		}

		if strings.Contains(got.text, privateAddon) {
			t.Errorf("%s reveals an add-on: %s", route, got.text)
		}
	}

	if diff := cmp.Diff(slices.Sorted(slices.Values(servedWithoutTokens)), slices.Sorted(slices.Values(served))); diff != "" {
		t.Errorf("routes that are served (-want +got):\n%s", diff)
	}

	for request, want := range map[string]int{
		"HEAD /v1/proxies": 200, "HEAD /v1/addons": 403, "GET /v1/typo": 404, "PUT /v1/leases": 405,
		"GET /": 403, "POST /login": 403, "POST /addons/payroll/approve": 403,
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := w.do(method, path, ""); got.code != want || namesTokensFlag(got) != (want == 403) {
			t.Errorf("%s: %d %s, want %d", request, got.code, got.text, want)
		}
	}
}

func TestALeaseNeedsNoTokenOnAnAPIWithoutTokens(t *testing.T) {
	w := newTokenlessWorld(t, "")
	lease := "/v1/leases/" + w.lease(`{"target":"shop.example"}`)

	got := []int{
		w.do(http.MethodPost, lease+"/renew", "").code,
		w.do(http.MethodPost, lease+"/report", `{"result":"ok"}`).code,
		w.do(http.MethodDelete, lease, "").code,
	}
	if want := []int{200, 204, 204}; !slices.Equal(got, want) {
		t.Errorf("renew, report and release = %v, want %v", got, want)
	}
}

func TestTheDiscoveryTokenAloneOpensNoAddons(t *testing.T) {
	readable := append([]string{"GET /v1/whoami", "GET /v1/health", "GET /v1/attention"}, servedWithoutTokens...)

	for route, got := range newTokenlessWorld(t, "shared").callEveryRoute(withBearer("shared")) {
		if refused := got.code == http.StatusForbidden; refused == slices.Contains(readable, route) || strings.Contains(got.text, privateAddon) {
			t.Errorf("%s: %d %.200s", route, got.code, got.text)
		}
	}
}
