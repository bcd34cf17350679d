package proxyurl_test

import (
	"testing"

	"example.com/fairlead/internal/proxies/proxyurl"
)

// The user name is that of Python's urllib.parse.quote("pool=team/vendor", safe="").
func TestForPool(t *testing.T) {
	for _, tt := range []struct{ gateway, via, want string }{
		{"", "console.example", "127.0.0.1:8091"},
		{"fairlead-gateway.crawl:3128", "console.example", "fairlead-gateway.crawl:3128"},
		{"[::]:9000", "[2001:db8::1]:8090", "[2001:db8::1]:9000"},
		{":9000", "crawl.example", "crawl.example:9000"},
		{"0.0.0.0:9000", "", "127.0.0.1:9000"},
	} {
		if got, want := proxyurl.ForPool("team", "vendor", tt.gateway, tt.via), "http://pool%3Dteam%2Fvendor:TOKEN@"+tt.want; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestForPoolRetainsTheScheme(t *testing.T) {
	if got, want := proxyurl.ForPool("team", "vendor", "https://proxy.example:443", "via"), "https://pool%3Dteam%2Fvendor:TOKEN@proxy.example:443"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
