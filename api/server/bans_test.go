package server_test

import (
	"net/http"
	"strings"
	"testing"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const savedBan = `{"bans":[{"exitIP":"203.0.113.7","target":"shop.example","proxy":"crawl/a","endpoint":"http://10.0.0.1:3128",` +
	`"bannedAt":"2026-03-01T11:55:00Z","until":"2026-03-01T12:05:00Z","strikes":2}]}`

func TestImportedBanAppliesToItsExitAddress(t *testing.T) {
	for name, tt := range map[string]struct {
		banned, ip, exit string
		want             int
	}{
		"the probed address":          {"203.0.113.7", "10.0.0.2", "203.0.113.7", http.StatusConflict},
		"an IPv4-mapped address":      {"203.0.113.7", "10.0.0.2", "::ffff:203.0.113.7", http.StatusConflict},
		"a public host":               {"203.0.113.7", "203.0.113.7", "", http.StatusConflict},
		"a host with another exit":    {"203.0.113.7", "203.0.113.7", "203.0.113.8", http.StatusCreated},
		"an IPv6 address":             {"2001:db8::1", "10.0.0.2", "2001:DB8:0::1", http.StatusConflict},
		"another address in that /64": {"2001:db8::1", "10.0.0.2", "2001:db8::2", http.StatusCreated},
		"a private address":           {"10.0.0.9", "10.0.0.2", "10.0.0.9", http.StatusCreated},
		"the provider's address":      {"198.51.100.1", "10.0.0.2", "", http.StatusConflict},
		"localhost":                   {"127.0.0.1", "10.0.0.2", "127.0.0.1", http.StatusCreated},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, proxy("demo", func(p *crawl.Proxy) {
				p.Status.IP, p.Status.ExitIP = tt.ip, tt.exit
				if tt.ip == "10.0.0.2" {
					p.Status.ProviderExitIP = "198.51.100.1"
				}
			}))
			body := strings.Replace(savedBan, "203.0.113.7", tt.banned, 1)
			if tt.exit == "" { // The provider assigned the address.
				body = strings.Replace(body, `"strikes":2`, `"strikes":2,"allNamespaces":true`, 1)
			}
			if r := w.do(http.MethodPut, "/v1/bans", body); r.code != http.StatusNoContent {
				t.Fatalf("import: %d %s", r.code, r.text)
			}
			if r := w.acquire(`{"target":"shop.example"}`); r.code != tt.want {
				t.Errorf("acquire: %d %s, want %d", r.code, r.text, tt.want)
			}
			if got := strings.TrimSpace(w.do(http.MethodGet, "/v1/bans", "").text); got != body {
				t.Errorf("bans = %s, want %s", got, body)
			}
		})
	}
}

func TestInvalidBanIsRefused(t *testing.T) {
	w := newWorld(t)
	for field, edit := range map[string][2]string{
		"exitIP": {"203.0.113.7", "203.0.113"}, "target": {"shop.example", "*"}, "proxy": {"crawl/a", "a"},
		"strikes": {`"strikes":2`, `"strikes":-1`}, "bannedAt": {"2026-03-01T11:55:00Z", "0001-01-01T00:00:00Z"},
	} {
		r := w.do(http.MethodPut, "/v1/bans", strings.Replace(savedBan, edit[0], edit[1], 1))
		if r.code != http.StatusBadRequest || !strings.Contains(r.text, "bans[0]: "+field) {
			t.Errorf("invalid %s: %d %s", field, r.code, r.text)
		}
	}
}
