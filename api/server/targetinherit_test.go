package server_test

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/reservation"
)

// siteCommands are bodies for PATCH /v1/targets/TARGET. No two set the same thing.
var siteCommands = [][2]string{
	{"*", `{"perMinute":60}`},
	{"*", `{"banBody":"blocked"}`},
	{"*", `{"requireIntercept":true}`},
	{"shop.example", `{"banBody":"captcha"}`},
	{"shop.example", `{"includeSubdomains":true}`},
	{"shop.example", `{"perProxyPerMinute":10}`},
	{"shop.example", `{"pool":"eu"}`},
	{"www.shop.example", `{"banStatus":[418]}`},
	{"www.shop.example", `{"intercept":false}`},
	{"*.img.shop.example", `{"maxConcurrent":2}`},
	{"ads.img.shop.example", `{"block":true}`},
	{"*.example", `{"perMinute":30}`},
}

// settingsAfter runs commands on an empty file, and returns what then applies to some hosts.
func settingsAfter(t *testing.T, commands [][2]string) (sites []api.SiteDetails) {
	c := newConfigurable(t, "targets: []\n")
	c.skipOpenAPI = true

	for _, command := range commands {
		c.change("PATCH /v1/targets/"+command[0], command[1], 200, "")
	}

	for _, host := range []string{"other.test", "news.example", "shop.example", "www.shop.example", "a.img.shop.example", "ads.img.shop.example"} {
		sites = append(sites, c.site(host))
	}

	return sites
}

func (c *configurable) site(host string) api.SiteDetails {
	var site api.SiteDetails

	c.change("GET /v1/sites/"+host, "", 200, "").into(c.t, &site)

	return api.SiteDetails{Limits: site.Limits, Entry: site.Entry}
}

func TestAnyOrderOfCommandsGivesTheSameSettings(t *testing.T) {
	random := rand.New(rand.NewPCG(78, 1))
	shuffled := func(commands [][2]string) [][2]string {
		commands = slices.Clone(commands)
		random.Shuffle(len(commands), func(i, j int) { commands[i], commands[j] = commands[j], commands[i] })

		return commands
	}
	anyOrder := cmpopts.SortSlices(func(a, b api.SiteBanRule) bool { return a.Body < b.Body })

	for range 12 {
		first := shuffled(siteCommands)[:len(siteCommands)-random.IntN(6)]
		second := shuffled(first)

		if diff := cmp.Diff(settingsAfter(t, first), settingsAfter(t, second), anyOrder); diff != "" {
			t.Fatalf("after %v (-), and after %v (+):\n%s", first, second, diff)
		}
	}
}

func TestAnAddedEntrySpendsItsParentsBudget(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	c.change("PATCH /v1/targets/www.shop.example", `{"banBody":"captcha"}`, 200, "")
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":1,"includeSubdomains":true,"banStatus":[418]}`, 200, "")

	c.change("POST /v1/leases", `{"target":"shop.example"}`, 201, "")
	c.change("POST /v1/leases", `{"target":"www.shop.example"}`, 429, "perMinute")

	// A gateway reads the rules of only the most specific pattern.
	var update reservation.Update

	c.skipOpenAPI = true
	c.do(http.MethodPost, reservation.PathFeed, `{"reader":"gateway"}`, c.as["operator"]).into(t, &update)

	want := reservation.Rules{Site: "www.shop.example", Budgeted: true, Bans: []reservation.BanRule{{Body: "captcha"}, {Status: []int{418}}}}
	if diff := cmp.Diff(want, update.AllRules()["www.shop.example"]); diff != "" {
		t.Error(diff)
	}

	c.change("PATCH /v1/targets/www.shop.example", `{"maxConcurrent":2}`, 200, "www.shop.example has a limit of its own, so it does not spend the budget of shop.example")
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":2}`, 200, "does not spend the budget of shop.example")
}

func TestWWWSpendsTheBudgetOfItsHost(t *testing.T) {
	const (
		shop = "{target: shop.example, perMinute: 1}"
		www  = ", {target: www.shop.example, inherit: true, bans: [{body: captcha}]}"
	)

	for name, tt := range map[string]struct{ entries, limitedBy string }{
		"alone":                   {shop, "shop.example"},
		"beside *":                {shop + `, {target: "*", perMinute: 600}`, "shop.example"},
		"an entry of its own":     {shop + ", {target: www.shop.example, perMinute: 600}", "www.shop.example"},
		"an entry for subdomains": {shop + `, {target: "*.shop.example", perMinute: 600}`, "*.shop.example"},
		"a host without limits":   {`{target: shop.example, plain: true}, {target: "*", perMinute: 600}`, "*"},

		"an inheriting entry":                {shop + www, "shop.example"},
		"an inheriting entry beside *":       {shop + www + `, {target: "*", perMinute: 600}`, "shop.example"},
		"an inheriting entry for subdomains": {shop + `, {target: "*.shop.example", inherit: true, plain: true}`, "shop.example"},
		"an inheriting entry with a limit":   {shop + ", {target: www.shop.example, inherit: true, maxConcurrent: 2}", "www.shop.example"},
		"inheriting the subdomains' limit":   {shop + www + `, {target: "*.shop.example", perMinute: 600}`, "*.shop.example"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConfigurable(t, "targets: ["+tt.entries+"]\n")
			c.change("PATCH /v1/targets/other.test", `{"plain":true}`, 200, "") // applies the budgets

			if got := c.site("www.shop.example").Limits; got == nil || got.Target != tt.limitedBy {
				t.Errorf("limits of www = %+v, want those of %s", got, tt.limitedBy)
			}

			status := http.StatusCreated
			if tt.limitedBy == "shop.example" {
				status = http.StatusTooManyRequests
			}

			c.change("POST /v1/leases", `{"target":"shop.example"}`, 201, "")
			c.change("POST /v1/leases", `{"target":"www.shop.example"}`, status, "")
		})
	}
}

func TestAChangeSaysWhatWWWDoesNotShare(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	c.change("PATCH /v1/targets/shop.example", `{"plain":true}`, 200, "www.shop.example is not covered")
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":60}`, 200, "www.shop.example shares only the limits")

	if r := c.change("PATCH /v1/targets/www.shop.example", `{"plain":true}`, 200, "shares the limits of shop.example"); strings.Contains(r.text, "warnings") {
		t.Errorf("www. shares the limits, but the response is %s", r.text)
	}

	c.change("PATCH /v1/targets/*", `{"perMinute":600}`, 200, "perMinute does not reach shop.example, www.shop.example,")

	const apart = "www.shop.example does not spend the budget of shop.example"

	c.change("PATCH /v1/targets/www.shop.example", `{"inherit":false}`, 200, apart)
	c.change("PATCH /v1/targets/www.shop.example", `{"inherit":true,"maxConcurrent":2}`, 200, apart)
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":30}`, 200, apart)
}

func TestAnInheritingWWWEntrySharesOnlyTheLimits(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	c.change("PATCH /v1/targets/www.shop.example", `{"banBody":"captcha"}`, 200, "")
	c.change("PATCH /v1/targets/shop.example", `{"maxConcurrent":2,"banStatus":[418],"plain":true}`, 200, "")

	if listing := c.change("GET /v1/targets", "", 200, "").text; strings.Count(listing, "Limits of shop.example: 2 requests at a time.") != 2 {
		t.Errorf("listing = %s, want the limits of shop.example for both entries", listing)
	}

	var update reservation.Update

	c.skipOpenAPI = true
	c.do(http.MethodPost, reservation.PathFeed, `{"reader":"gateway"}`, c.as["operator"]).into(t, &update)

	want := reservation.Rules{Site: "www.shop.example", Budgeted: true, Concurrent: true, Bans: []reservation.BanRule{{Body: "captcha"}}}
	if diff := cmp.Diff(want, update.AllRules()["www.shop.example"]); diff != "" {
		t.Errorf("rules of www (-want +got):\n%s", diff)
	}

	if got := update.Limits["www.shop.example"].Site; got != "shop.example" {
		t.Errorf("a gateway counts www against %q, want shop.example", got)
	}
}

func TestANewLimitNamesTheEntriesThatItDoesNotReach(t *testing.T) {
	c := newConfigurable(t, "targets:\n- {target: old.example, includeSubdomains: true, bans: [{body: captcha}]}\n")
	c.change("PATCH /v1/targets/www.old.example", `{"slowDown":false}`, 200, "")
	c.change("PATCH /v1/targets/fast.example", `{"perMinute":600}`, 200, "")
	c.change("PATCH /v1/targets/new.example", `{"banBody":"captcha"}`, 200, "")
	c.change("PATCH /v1/targets/*", `{"perMinute":60}`, 200, "perMinute does not reach fast.example, old.example, www.old.example,")

	if limits := c.site("old.example").Limits; limits != nil {
		t.Errorf("an entry without inherit got the limits %+v", limits)
	}

	c.change("PATCH /v1/targets/old.example", `{"inherit":true}`, 200, "inherits the rest from *")

	for _, host := range []string{"new.example", "www.old.example"} {
		if diff := cmp.Diff(&api.SiteLimits{Target: "*", PerMinute: 60}, c.site(host).Limits); diff != "" {
			t.Errorf("%s: %s", host, diff)
		}
	}

	c.change("PATCH /v1/targets/new.example", `{"unset":["perMinute"]}`, 422, "--inherit=false")
}

func TestASettingThatNamesAnUnknownPoolGetsAWarning(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	member := proxy("member")
	member.Spec.Attributes["pool"] = "own"
	c.events.handler.OnAdd(member, false)

	r := c.change("PATCH /v1/targets/shop.example", `{"pool":"own>vendr"}`, 200, "there is no pool vendr")
	if strings.Contains(r.text, "no pool own") {
		t.Errorf("the response warns of a pool that exists: %s", r.text)
	}
}

func TestABlockNamesTheEntriesThatInheritIt(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	c.change("PATCH /v1/targets/shop.example", `{"perMinute":60}`, 200, "")
	c.change("PATCH /v1/targets/*", `{"block":true}`, 200, "shop.example inherits the block")
}
