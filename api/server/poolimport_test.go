package server_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

// importing returns a function that imports into the pool crawl/vendor, requires a part of the response, and returns
// the pool's Secret.
func importing(t *testing.T, pools server.Pools) func(body, want string) *corev1.Secret {
	w, _, as := withTokens(t, "operator")
	pools.Client = w.cluster
	w.options.Pools = &pools
	w.build()

	return func(body, want string) *corev1.Secret {
		t.Helper()

		r := w.do(http.MethodPut, "/v1/pools/crawl/vendor/list", body, as["operator"])
		public := r.text + w.do(http.MethodGet, "/v1/pools", "", as["operator"]).text + w.log.String()

		if !strings.Contains(r.text, want) || strings.Contains(public, "c4nary") {
			t.Fatalf("import %s = %d %s, want %q and no secret in:\n%s", body, r.code, r.text, want, public)
		}

		secret := &corev1.Secret{}
		if err := w.cluster.Get(t.Context(), client.ObjectKey{Namespace: "crawl", Name: "vendor-list"}, secret); client.IgnoreNotFound(err) != nil {
			t.Fatal(err)
		}

		return secret
	}
}

func TestAnImportAddsToAListInAnotherFormat(t *testing.T) {
	put := importing(t, server.Pools{})
	put(`{"add":true,"list":"c4nary 1,bob,192.0.2.1,80,NL","format":"password,user,host,port,country"}`, `"created":true`)
	put(`{"add":true,"list":"socks5://u:%20c4nary%22%40@[2001:db8::1]:1080\n192.0.2.3:80"}`, `"proxies":3`)
	put(`{"add":true,"list":"192.0.2.4:80","attributes":{"country":"de"}}`, "would also apply to the pool's current proxies")
	secret := put(`{"add":true,"list":"192.0.2.3:80\n192.0.2.4:80","scheme":"http"}`, `"proxies":4`)

	list, err := proxylist.Parse(secret.Data["list"], "", "")
	if err != nil {
		t.Fatal(err)
	}

	want := []proxylist.Entry{
		{Scheme: "http", Host: "192.0.2.1", Port: 80, Username: "bob", Password: "c4nary 1", Attributes: map[string]string{"country": "NL"}},
		{Scheme: "http", Host: "192.0.2.3", Port: 80},
		{Scheme: "http", Host: "192.0.2.4", Port: 80},
		{Scheme: "socks5", Host: "2001:db8::1", Port: 1080, Username: "u", Password: ` c4nary"@`},
	}
	if diff := cmp.Diff(want, list.Entries, cmpopts.EquateEmpty()); diff != "" {
		t.Error(diff)
	}
}

func TestALinkIsStoredInThePoolsSecret(t *testing.T) {
	const link = "https://lists.example/download/c4nary/"

	put := importing(t, server.Pools{LinkKeyFile: filepath.Join(t.TempDir(), "key")})
	put(`{"link":"ftp://lists.example/c4nary"}`, "must start with http")
	put(`{"link":"https://lists.example/%c4nary%"}`, "must start with http")
	put(`{"link":"`+link+`","list":"192.0.2.1:80"}`, "exactly one")
	put(`{"link":"`+link+`","add":true}`, "cannot be added")
	put(`{"link":"`+link+`","refreshInterval":"daily"}`, "not a duration")
	put(`{"list":"192.0.2.1:80","refreshInterval":"1h"}`, "only to a link")
	put(`{"list":"192.0.2.1:80"}`, `"created":true`)

	secret := put(`{"link":"`+link+`","refreshInterval":"1h"}`, `"created":false`)
	if diff := cmp.Diff(map[string][]byte{"link": []byte(link), "list": []byte("192.0.2.1:80")}, secret.Data); diff != "" {
		t.Error(diff)
	}

	put(`{"list":"192.0.2.1:80","add":true}`, "cannot be added")

	secret = put(`{"list":"192.0.2.1:80"}`, "no longer downloads")
	if diff := cmp.Diff(map[string][]byte{"list": []byte("192.0.2.1:80")}, secret.Data); diff != "" {
		t.Error(diff)
	}

	// Without a key, as in the chart, the workers' list of hosts decides.
	importing(t, server.Pools{})(`{"link":"`+link+`"}`, "--pool-list-hosts must allow lists.example")
}

func TestASharedLoginIsStoredBesideTheList(t *testing.T) {
	const link = `{"link":"https://lists.example/"`

	put := importing(t, server.Pools{})
	put(link+`,"login":"c4nary"}`, "user:password")
	put(link+`,"login":"bob-{session}:c4nary","rotating":false}`, "rotating pool")
	put(link+`,"login":"bob:c4nary:1"}`, `"created":true`)

	secret := put(`{"list":"192.0.2.1:80"}`, `"hasLogin":true`)
	if diff := cmp.Diff(map[string][]byte{"list": []byte("192.0.2.1:80"), "username": []byte("bob"), "password": []byte("c4nary:1")}, secret.Data); diff != "" {
		t.Error(diff)
	}

	put(`{"list":"192.0.2.2:80","add":true,"login":"eve:c4nary"}`, "would also apply to the pool's current proxies")

	if secret := put(`{"list":"192.0.2.1:80","login":"none"}`, `"hasLogin":false`); len(secret.Data) != 1 {
		t.Errorf("the Secret has %d keys, want only the list", len(secret.Data))
	}
}

func TestPlaceholdersMarkOnlyANewPoolAsRotating(t *testing.T) {
	c := newConfigurable(t, "targets: []\n")
	c.options.Pools = &server.Pools{Client: c.cluster}
	c.build()

	const (
		static      = `"list":"a.example:80"`
		placeholder = `"list":"a.example:80:u-{session}:p"`
	)

	for _, tt := range []struct {
		pool, body       string
		status           int
		marked, rotating bool
	}{
		{"new", placeholder + `,"dryRun":true`, 200, true, false},
		{"new", placeholder + `,"rotating":false`, 422, false, false},
		{"new", placeholder, 200, true, true},
		{"new", placeholder, 200, false, true},
		{"new", static, 200, false, true},
		{"login", static + `,"login":"u-{country}:p"`, 200, true, true},
		{"link", `"link":"https://lists.example/","login":"u-{country}:p"`, 200, true, true},
		{"static", static, 200, false, false},
		{"static", placeholder, 422, false, false},
	} {
		r := c.change("PUT /v1/pools/crawl/"+tt.pool+"/list", "{"+tt.body+"}", tt.status, "")
		marked := strings.Contains(r.text, `"markedRotating":true`)

		var pool crawl.ProxyPool

		_ = c.cluster.Get(t.Context(), client.ObjectKey{Namespace: "crawl", Name: tt.pool}, &pool) // a missing pool is not rotating

		if rotating := pool.Spec.Template.Spec.Rotating; marked != tt.marked || rotating != tt.rotating {
			t.Errorf("%s {%s}: marked = %t and rotating = %t, want %t and %t", tt.pool, tt.body, marked, rotating, tt.marked, tt.rotating)
		}
	}
}
