package server_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

// charted is an API whose files belong to the chart. test/install tests the store on a real API server.
type charted struct {
	*configurable
	store *settingstore.Store
}

func newCharted(t *testing.T, targets string) *charted {
	t.Helper()

	c := &charted{configurable: newConfigurable(t, targets, "crawler", "crawler2")}
	c.store = &settingstore.Store{Client: fake.NewClientBuilder().Build(), Key: types.NamespacedName{Namespace: "egress", Name: "fairlead-settings"}}
	c.options.OwnTokenFile = ""
	c.options.GeneratedTokens = types.NamespacedName{Namespace: "egress", Name: "fairlead-tokens"}

	c.restart()
	c.must(c.store.Refresh(t.Context()))

	return c
}

func (c *charted) must(err error) {
	c.t.Helper()

	if err != nil {
		c.t.Fatal(err)
	}
}

// restart replaces the API with one that has not read the store. The leases are retained.
func (c *charted) restart() {
	c.store = &settingstore.Store{Client: c.store.Client, Key: c.store.Key}
	c.options.Settings = c.store
	c.options.Tokens = c.openTokens(c.tokens)
	c.build()
}

// upgrade replaces one of the chart's files.
func (c *charted) upgrade(path, content string) {
	c.must(os.WriteFile(path, []byte(content), 0o600))
	c.clock.Step(fileutil.ReloadInterval)
}

func (c *charted) create(name string) func(*http.Request) {
	var created api.CreatedToken

	c.change("POST /v1/tokens", `{"name":"`+name+`"}`, 201, "").into(c.t, &created)

	return withBearer(created.Secret)
}

func (c *charted) wantLease(token func(*http.Request), status int) {
	c.t.Helper()

	if r := c.do(http.MethodPost, "/v1/leases", "{}", token); r.code != status {
		c.t.Fatalf("lease = %d %s, want %d", r.code, r.text, status)
	}
}

func TestAStoredTokenIsRevokedEvenWhileTheChartsFileIsInvalid(t *testing.T) {
	c := newCharted(t, "targets: []\n")
	before := c.content(c.tokens)

	shop := c.create("no")
	c.wantLease(shop, 201)
	c.change("PATCH /v1/tokens/no", `{"maxLeases":1}`, 200, "")
	c.wantLease(shop, 429)

	if got := c.content(c.tokens); got != before {
		t.Errorf("the chart's file has changed to:\n%s", got)
	}

	c.upgrade(c.tokens, "tokenz: []\n")
	c.change("DELETE /v1/tokens/no", "", 200, "(1 active)")
	c.wantLease(shop, 401)

	want := []string{"operator: Token no: added", "operator: Token no: changed maxLeases: 1", "operator: Token no: revoked"}
	if diff := cmp.Diff(want, c.timeline); diff != "" || c.active() != 0 {
		t.Errorf("%d leases remain; timeline (-want +got):\n%s", c.active(), diff)
	}
}

func TestTheChartsEntriesAreReadOnly(t *testing.T) {
	c := newCharted(t, "targets:\n- {target: '*', perMinute: 9}\n- includeSubdomains: true\n  perMinute: 5\n  target: Shop.example\n")

	c.change("GET /v1/configuration", "", 200, `{"readOnly":["providers"]}`)
	c.change("POST /v1/tokens", `{"name":"crawler2"}`, 409, "the chart defines")
	c.change("PATCH /v1/tokens/crawler2", `{"maxLeases":1}`, 409, "auth.tokens")
	c.change("DELETE /v1/tokens/crawler2", "", 409, "auth.tokens")
	c.change("DELETE /v1/tokens/operator", "", 409, "kubectl -n egress patch secret fairlead-tokens")
	c.change("GET /v1/tokens", "", 200, `"fixed":true`)

	c.change("PATCH /v1/targets/news.example", `{"banBody":"a: #b"}`, 200, "inherits the rest from *")
	c.change("PATCH /v1/targets/*.shop.example", `{"perMinute":7}`, 422, "already has an entry")
	c.change("DELETE /v1/targets/shop.example", "", 409, "chart_owned")

	if r := c.change("PATCH /v1/targets/shop.example", `{"perMinute":7}`, 409, "perMinute: 7"); strings.Contains(r.text, "news") {
		t.Errorf("the values to set include a stored entry: %s", r.text)
	}

	want := map[string]string{"targets.yaml": "targets:\n  - target: news.example\n    inherit: true\n    bans:\n      - {body: 'a: #b'}\n"}
	if diff := cmp.Diff(want, c.store.Latest().Data); diff != "" {
		t.Errorf("store (-want +got):\n%s", diff)
	}
}

func TestTheChartsValuesOverrideStoredEntries(t *testing.T) {
	c := newCharted(t, "targets: []\n")
	tokens := c.content(c.tokens)
	stored := c.create("crawler3")
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":7}`, 200, "")

	plain, hash := tokenstore.Generate()
	c.upgrade(c.tokens, strings.TrimRight(tokens, "\n")+"\n"+entryFor("crawler3", hash))
	c.upgrade(c.targets, "targets: [{target: SHOP.example, perMinute: 5}]\n")

	c.wantLease(stored, 401)
	c.wantLease(withBearer(plain), 201)
	c.change("GET /v1/targets", "", 200, `"own":{"perMinute":5},"fixed":true}]`)
	c.change("GET /v1/health", "", 200, "`fairlead token revoke crawler3` and `fairlead sites unset 'shop.example'`")
	c.change("DELETE /v1/tokens/crawler3", "", 409, "still works")
	c.change("PATCH /v1/targets/news.example", `{"perMinute":1}`, 200, "")

	// A rollback brings back the site's entry, but not the token that was revoked.
	c.upgrade(c.tokens, tokens)
	c.upgrade(c.targets, "targets: []\n")
	c.wantLease(stored, 401)
	c.change("GET /v1/targets", "", 200, `"own":{"perMinute":7}`)
}

func TestTheGeneratedCrawlerTokenStaysRevoked(t *testing.T) {
	c := newCharted(t, "targets: []\n")

	c.change("DELETE /v1/tokens/crawler?dryRun=true", "", 200, "this removes")
	c.wantLease(c.as["crawler"], 201)
	c.change("DELETE /v1/tokens/crawler", "", 200, "(1 active)")

	c.restart()
	c.must(c.store.Refresh(t.Context()))
	c.wantLease(c.as["crawler"], 401)
	c.wantLease(c.create("crawler"), 201)

	if c.active() != 1 {
		t.Errorf("%d leases are active, want only that of the new token", c.active())
	}
}

func TestStoredTokensThatCannotBeReadAreNotTakenForRevoked(t *testing.T) {
	c := newCharted(t, "targets: []\n")
	shop := c.create("shop")

	c.must(c.store.Update(t.Context(), false, func(data map[string]string) error {
		data["tokens.yaml"] += "typo: 1\n"

		return nil
	}))
	c.wantLease(shop, 201)
	c.change("GET /v1/health", "", 200, "key tokens.yaml of Secret egress/fairlead-settings")
	c.change("POST /v1/tokens", `{"name":"news"}`, 409, "unusable_file")

	c.restart()
	c.wantLease(shop, 503)
	c.change("GET /v1/leases", "", 200, `"shop"`)

	c.must(c.store.Refresh(t.Context()))
	c.wantLease(shop, 503)
	c.change("GET /v1/leases", "", 200, `"shop"`)
}

func TestAReadOnlyStoreStillApplies(t *testing.T) {
	c := newCharted(t, "targets: []\n")
	shop := c.create("shop")
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":7}`, 200, "")

	c.store.ReadOnly = true
	before := c.store.Latest()

	c.wantLease(shop, 201)
	c.change("GET /v1/configuration", "", 200, `["providers","receivers","targets","tokens"]`)
	c.change("POST /v1/tokens", `{"name":"news"}`, 409, "auth.tokens")
	c.change("DELETE /v1/tokens/shop", "", 409, "settings.writable")
	c.change("DELETE /v1/tokens/crawler", "", 409, "patch secret")
	c.change("DELETE /v1/targets/shop.example", "", 409, "settings.writable")
	c.change("PATCH /v1/targets/news.example", `{"perMinute":1}`, 409, "set these values")

	if got := c.store.Latest(); got != before {
		t.Errorf("the store has changed to %v", got.Data)
	}
}

func TestTokensFromTheValuesFollowARollbackThatLeavesTheGeneratedOnes(t *testing.T) {
	c := newCharted(t, "targets: []")
	list := func(names ...string) string {
		text := "tokens:\n"
		for _, name := range names {
			text += fmt.Sprintf("- {name: %s, scopes: [crawler], sha256: %x}\n", name, sha256.Sum256([]byte(name+"-secret")))
		}

		return text
	}
	expect := func(name string, status int) {
		t.Helper()

		if r := c.do(http.MethodGet, "/v1/whoami", "", withBearer(name+"-secret")); r.code != status {
			t.Errorf("token %s: whoami = %d %s, want %d", name, r.code, r.text, status)
		}
	}

	c.upgrade(c.tokens, list("operator", "crawler", "added"))
	c.upgrade(c.tokens+".from-values", list("added"))
	c.restart()
	c.must(c.store.Refresh(t.Context()))
	expect("added", 200)

	c.upgrade(c.tokens+".from-values", list("restored"))
	expect("added", 401)
	expect("restored", 200)
	expect("crawler", 200)

	// An invalid version changes nothing.
	c.upgrade(c.tokens+".from-values", "tokens: [")
	expect("added", 401)
	expect("restored", 200)
}
