package client

import (
	"context"
	"net/http"
	"net/url"
)

// Gateway says where crawlers send their requests.
type Gateway struct {
	// URL is the proxy URL, without a login. It may name a Kubernetes Service, and is empty if the API does not know it.
	URL string `json:"url,omitempty"`
	// Opaque is true if the gateway is known to have no CA for interception.
	Opaque bool `json:"opaque,omitempty"`
	// ReachesLoopback is true if one of the proxies fetches from the loopback interface of the server's machine.
	ReachesLoopback bool `json:"reachesLoopback,omitempty"`
	// ReachesPrivate is true if all the proxies are on a private network, and so may be meant for the sites there.
	ReachesPrivate bool `json:"reachesPrivate,omitempty"`
}

// Gateway locates the gateway. It requires the crawler or operator scope. pool is "" or the value of a login's option
// pool, such as "own>vendor"; Gateway fails if the token has no such pool.
func (c *Client) Gateway(ctx context.Context, pool string) (Gateway, error) {
	var g Gateway
	err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/gateway?pool=" + url.QueryEscape(pool)}, &g)
	return g, err
}
