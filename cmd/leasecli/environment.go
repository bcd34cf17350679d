package leasecli

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/plaintext"
)

// environment returns base plus the variables for the command of `lease exec`: the proxy URL with its
// credentials, the lease ID, and the settings with which to call the API.
func (c *connection) environment(base []string, l *client.Lease) []string {
	proxy := proxyURL(l.Proxy())
	set := map[string]string{
		"HTTP_PROXY": proxy, "http_proxy": proxy, "HTTPS_PROXY": proxy, "https_proxy": proxy,
		EnvLease: l.ID(), EnvURL: c.URL,
	}
	if strings.HasPrefix(l.Proxy().Scheme, "socks") {
		set["ALL_PROXY"], set["all_proxy"] = proxy, proxy
	}
	if path, err := filepath.Abs(c.TokenFile); err == nil && c.TokenFile != "" {
		set[EnvTokenFile] = path // absolute, because the command may change directory
	}

	if c.AllowPlaintext {
		set[plaintext.Env] = "1"
	}
	env := slices.Clone(base)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		env = append(env, name+"="+set[name]) // the last duplicate wins
	}
	return env
}

// proxyURL returns the URL of p, with the scheme socks5h for a SOCKS proxy. With socks5, curl and Python
// resolve target names locally, which leaks DNS queries and yields addresses for the wrong region.
func proxyURL(p client.Proxy) string {
	u := p.URL()
	if u.Scheme == "socks5" {
		u.Scheme = "socks5h"
	}
	return u.String()
}
