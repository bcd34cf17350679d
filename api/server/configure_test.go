package server_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/sites"
)

// configurable is an API that owns its files, as that of `fairlead server` does. Its clock stands still, so no file
// is reloaded unless a route does it.
type configurable struct {
	*world
	tokens, targets string
	as              map[string]func(*http.Request)
	timeline        []string
}

func newConfigurable(t *testing.T, targets string, operators ...string) *configurable {
	t.Helper()
	c := &configurable{targets: targetsFile(t, targets)}
	c.world, c.tokens, c.as = withTokens(t, append(operators, "operator")...)
	request := &http.Request{Header: http.Header{}}
	c.as["operator"](request)
	own := filepath.Join(t.TempDir(), "operator.token")
	err := os.WriteFile(own, []byte(strings.TrimPrefix(request.Header.Get("Authorization"), "Bearer ")+"\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	c.options.Targets, err = sites.Open(c.targets, c.options.Log, c.clock)
	if err != nil {
		t.Fatal(err)
	}
	c.options.OwnTokenFile = own
	c.options.RecordActivity = func(e api.Activity) {
		c.timeline = append(c.timeline, e.Who+": "+e.Kind+" "+e.Name+": "+e.Message)
	}
	c.build()
	return c
}

// change sends "METHOD path" as the operator, and requires a status and a part of the response.
func (c *configurable) change(request, body string, status int, part string) reply {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r := c.do(method, path, body, c.as["operator"])
	if r.code != status || !strings.Contains(r.text, part) {
		c.t.Fatalf("%s %s = %d %s, want %d with %q", request, body, r.code, r.text, status, part)
	}
	return r
}

func (c *configurable) content(path string) string {
	c.t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(data)
}

func TestATokenWorksFromItsCreationUntilItsRevocation(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	before := c.content(c.tokens)
	c.change("GET /v1/tokens", "", 200, "")
	var created api.CreatedToken
	c.change("POST /v1/tokens", `{"name":"no","maxLeases":2,"monthlyBytes":"5GB"}`, 201, "").into(t, &created)
	crawler := withBearer(created.Secret)
	if r := c.do(http.MethodPost, "/v1/leases", "{}", crawler); r.code != 201 {
		t.Fatalf("lease with the new token = %d %s", r.code, r.text)
	}
	c.change("GET /v1/tokens", "", 200, `{"name":"no","scopes":["crawler"],"maxLeases":2,"monthlyBytes":"5GB","lastUsed":"2026-03-01T12:00:00Z"}`)
	c.change("POST /v1/tokens", `{"name":"no"}`, 409, "entry_exists")
	c.change("DELETE /v1/tokens/no?dryRun=true", "", 200, "leases (1 active)")
	c.change("DELETE /v1/tokens/no", "", 200, "removed token no")
	if c.active() != 0 || c.content(c.tokens) != before {
		t.Errorf("%d leases remain, and the file is:\n%s", c.active(), c.content(c.tokens))
	}

	viaGateway := func(r *http.Request) { r.Header.Set(reservation.HeaderCrawler, "198.51.100.7") }
	c.do(http.MethodGet, "/v1/whoami", "", crawler)
	c.do(http.MethodPost, reservation.PathSync, "{}", crawler) // a gateway's own renewal
	c.do(http.MethodPost, reservation.PathSync, "{}", crawler, viaGateway)
	c.do(http.MethodPost, reservation.PathSync, "{}", crawler, viaGateway)
	var list api.TokenList
	c.change("GET /v1/tokens", "", 200, "").into(t, &list)
	want := api.Token{TokenSpec: api.TokenSpec{Name: "no"}, LastUsed: start, Revoked: true, Attempts: []api.TokenAttempts{
		{From: "198.51.100.7", Gateway: true, Count: 2, Last: start}, {From: "192.0.2.1", Count: 1, Last: start},
	}}
	if diff := cmp.Diff(want, list.Tokens[1]); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"operator: Token no: added", "operator: Token no: revoked"}, c.timeline); diff != "" {
		t.Error(diff)
	}
}

func TestARefusedChangeLeavesTheFilesAlone(t *testing.T) {
	c := newConfigurable(t, "targets: [{target: shop.example, perMinute: 5}]\n", "operator2")
	before := c.content(c.tokens) + c.content(c.targets)
	c.change("DELETE /v1/tokens/operator", "", 409, "the server itself uses")
	c.change("DELETE /v1/tokens/nobody", "", 404, "unknown_entry")
	c.change("DELETE /v1/tokens/operator2?dryrun=true", "", 400, "unknown parameter")
	c.change("POST /v1/tokens?dryRun=true", `{"name":"a"}`, 400, "unknown parameter")
	c.change("POST /v1/tokens", `{"name":"a\n- name: b"}`, 422, "letters")
	c.change("POST /v1/tokens", `{"name":"a","scopes":["operator"],"namespaces":["team-a"]}`, 422, "cannot be limited")
	c.change("POST /v1/tokens", `{"name":"a","namespaces":[]}`, 422, "namespaces")
	c.change("POST /v1/tokens", `{"name":"a","dailyBytes":"5"}`, 422, `"field":"dailyBytes"`)
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":0}`, 422, `"message":"give a number above 0","field":"perMinute"`)
	c.change("PATCH /v1/targets/shop.example", `{"banStatus":[200]}`, 422, `"message":"status 200 alone`)
	c.change("PATCH /v1/targets/shop.example", `{"unset":["perminute"]}`, 422, "it has perMinute: 5")
	c.change("PATCH /v1/targets/shop.example", `{}`, 422, "give a limit")
	c.change("PATCH /v1/targets/https:%2F%2Fshop.example%2F", `{"perMinute":1}`, 422, "target")
	c.change("PATCH /v1/targets/shop.example", `{"unset":["perMinute"],"dryRun":true}`, 200, "this removes perMinute: 5 from shop.example, and with that its entry")
	c.change("DELETE /v1/targets/other.example", "", 404, "unknown_entry")
	if after := c.content(c.tokens) + c.content(c.targets); after != before || c.timeline != nil {
		t.Errorf("files:\n%s\ntimeline: %q", after, c.timeline)
	}

	c.change("DELETE /v1/tokens/operator2", "", 200, "")
	c.change("DELETE /v1/tokens/operator", "", 409, "last operator token")
	for _, text := range []string{"targets: [{target: shop.example, perMinut: 5}]\n", ""} {
		if err := os.WriteFile(c.targets, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c.change("PATCH /v1/targets/a.example", `{"perMinute":1}`, 409, "unusable_file")
		if got := c.content(c.targets); got != text {
			t.Errorf("the invalid file became %q", got)
		}
	}
}

func TestSettingASiteChangesOnlyWhatIsGiven(t *testing.T) {
	const general = "targets:\n- target: \"*\" # polite\n  perMinute: 600\n"
	c := newConfigurable(t, general+"- target: Shop.Example\n  perMinute: 120 # their terms\n  maxConcurrent: 4\n")

	if r := c.change("PATCH /v1/targets/shop.example", `{"perMinute":1}`, 200, ""); strings.Contains(r.text, "warnings") {
		t.Errorf("www. shares the limits, but the response is %s", r.text)
	}

	lease := func() int {
		return c.do(http.MethodPost, "/v1/leases", `{"target":"shop.example"}`, c.as["operator"]).code
	}
	if got := []int{lease(), lease()}; got[0] != 201 || got[1] != 429 {
		t.Errorf("two leases under perMinute: 1 = %v, want 201 and 429", got)
	}
	for range 2 {
		c.change("PATCH /v1/targets/shop.example", `{"banStatus":[200],"banBody":"a: \"b\" # c\n"}`, 200, "")
	}
	if r := c.change("PATCH /v1/targets/shop.example", `{"includeSubdomains":true,"unset":["maxConcurrent"]}`, 200, ""); strings.Contains(r.text, "warnings") {
		t.Errorf("www. is covered, but the response is %s", r.text)
	}
	c.change("PATCH /v1/targets/*.news.example", `{"banHeader":"cf-mitigated: challenge"}`, 200, "inherits the rest from *")
	want := general + `- target: Shop.Example
  perMinute: 1 # their terms
  bans:
    - {status: [200], body: "a: \"b\" # c\n"}
  includeSubdomains: true
- target: '*.news.example'
  inherit: true
  bans:
    - {header: 'cf-mitigated: challenge'}
`
	if diff := cmp.Diff(want, c.content(c.targets)); diff != "" {
		t.Error(diff)
	}
	c.change("GET /v1/targets", "", 200, `{"target":"*","settings":"perMinute: 600","description":"Limits of *: 600 requests per minute.","own":{"perMinute":600}}`)
	c.change("DELETE /v1/targets/*.news.example", "", 200, "the entry of * then applies")
	c.change("PATCH /v1/targets/shop.example", `{"unset":["bans","perMinute"]}`, 200, "its entry")
	if got := c.content(c.targets); got != general {
		t.Errorf("file = %q, want %q", got, general)
	}
}

func TestTheChartsFilesAreNotChanged(t *testing.T) {
	c := newConfigurable(t, "targets:\n- {target: a.example, block: true}\n", "crawler")
	c.options.OwnTokenFile = ""
	c.build()
	before := c.content(c.tokens) + c.content(c.targets)
	c.change("PATCH /v1/targets/b.example", `{"perMinute":5}`, 409,
		`"values":"api:\n  targets:\n    - {target: a.example, block: true}\n    - target: b.example\n      inherit: true\n      perMinute: 5\n"`)
	c.change("DELETE /v1/tokens/crawler", "", 409, "still works")
	var owned api.ChartOwned
	c.change("POST /v1/tokens", `{"name":"new"}`, 409, "chart_owned").into(t, &owned)
	if after := c.content(c.tokens) + c.content(c.targets); after != before {
		t.Errorf("the files became:\n%s", after)
	}

	// The chart puts auth.tokens into the tokens file.
	writeTokens(t, c.tokens, strings.TrimPrefix(owned.Values, "auth:\n  tokens:\n"))
	c.options.Tokens = c.openTokens(c.tokens)
	c.build()
	if r := c.do(http.MethodGet, "/v1/whoami", "", withBearer(owned.Secret)); r.code != 200 {
		t.Errorf("the token with the values %q = %d", owned.Values, r.code)
	}
}

func TestATokenIsChangedInPlace(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")

	var created api.CreatedToken

	c.change("POST /v1/tokens", `{"name":"shop","maxLeases":1,"maxWaiting":5,"monthlyBytes":"5GB","resetDay":3}`, 201, "").into(t, &created)
	lease := func() int { return c.do(http.MethodPost, "/v1/leases", "{}", withBearer(created.Secret)).code }
	before := []int{lease(), lease()}

	c.change("PATCH /v1/tokens/shop", `{"maxLeases":2,"dailyBytes":"1GB","monthlyBytes":""}`, 200, "token shop now has")
	c.change("GET /v1/tokens", "", 200, `{"name":"shop","scopes":["crawler"],"maxLeases":2,"maxWaiting":5,"dailyBytes":"1GB","lastUsed"`)

	if diff := cmp.Diff([]int{201, 429, 201}, append(before, lease())); diff != "" {
		t.Errorf("leases with the same secret: %s", diff)
	}

	file := c.content(c.tokens)
	c.change("PATCH /v1/tokens/shop", `{}`, 422, "at least one setting")
	c.change("PATCH /v1/tokens/shop", `{"dailyBytes":"5"}`, 422, `"field":"dailyBytes"`)
	c.change("PATCH /v1/tokens/shop", `{"scopes":[]}`, 422, "scope")
	c.change("PATCH /v1/tokens/nobody", `{"maxLeases":2}`, 404, "unknown_entry")
	c.change("PATCH /v1/tokens/operator", `{"scopes":["read"]}`, 409, "last operator token")

	if after := c.content(c.tokens); after != file {
		t.Errorf("refused changes left the file as:\n%s", after)
	}

	c.change("PATCH /v1/tokens/shop", `{"namespaces":["elsewhere"],"scopes":["crawler","read"]}`, 200, "")

	if c.active() != 0 {
		t.Errorf("%d leases remain outside the token's namespaces", c.active())
	}

	c.change("PATCH /v1/tokens/shop", `{"namespaces":[],"maxLeases":0,"maxWaiting":0,"dailyBytes":""}`, 200, `token shop now has scopes: [crawler, read]"`)

	if len(c.timeline) != 4 || strings.Contains(strings.Join(c.timeline, "\n"), "tokens file") {
		t.Errorf("timeline = %q, want the operator's four changes", c.timeline)
	}
}
