// Package proxyurl builds the proxy URLs that users copy into their crawlers.
package proxyurl

import (
	"cmp"
	"net"
	"net/url"
	"strings"
)

// ForPool returns the URL that selects a pool, with the placeholder TOKEN. gateway is the address that the gateway
// listens on, optionally with a scheme, or "" for the default. If the gateway listens on every address of its
// machine, the URL has the host of via, which is how the user reached the machine.
func ForPool(namespace, name, gateway, via string) string {
	scheme, address, found := strings.Cut(gateway, "://")
	if !found {
		scheme, address = "http", gateway
	}
	host, port, _ := net.SplitHostPort(address)
	if gateway != "" && (host == "" || net.ParseIP(host).IsUnspecified()) {
		host = (&url.URL{Host: via}).Hostname()
	}
	// "=" is escaped too. Node.js does not decode the user name, and the gateway decodes it only if it has no "=".
	return scheme + "://" + url.QueryEscape("pool="+namespace+"/"+name) + ":TOKEN@" + net.JoinHostPort(cmp.Or(host, "127.0.0.1"), cmp.Or(port, "8091"))
}
