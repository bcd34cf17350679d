package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// bansPerRequest is a number of bans that always fits the API's limit on a request body.
const bansPerRequest = 1000

// AddressBan is the latest ban of one exit address by one target.
type AddressBan struct {
	// ExitIP is empty if it was unknown. The ban then applies only to a proxy with the same name and Endpoint.
	ExitIP string `json:"exitIP,omitempty"`
	Target string `json:"target"`
	// Proxy (namespace/name) and Endpoint (scheme://host:port) describe the proxy on which the ban was reported.
	Proxy    string    `json:"proxy"`
	Endpoint string    `json:"endpoint"`
	BannedAt time.Time `json:"bannedAt"`
	// Until is the end of the cooldown.
	Until time.Time `json:"until"`
	// Strikes counts consecutive bans. It is 0 once the ban is lifted.
	Strikes int `json:"strikes"`
	// AllNamespaces is true if a provider assigned ExitIP. Otherwise the ban applies only in the namespace of Proxy.
	AllNamespaces bool `json:"allNamespaces,omitempty"`
}

// AddressBans is the body of the route /v1/bans.
type AddressBans struct {
	Bans []AddressBan `json:"bans"`
}

// ExportBans returns the bans of the last 7 days, oldest first. It requires the operator scope.
func (c *Client) ExportBans(ctx context.Context) ([]AddressBan, error) {
	var body AddressBans
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/bans"}, &body); err != nil {
		return nil, fmt.Errorf("list the banned addresses: %w", err)
	}
	return body.Bans, nil
}

// ImportBans stores bans from ExportBans. The API skips those that it knows, even if they have been lifted, so the
// call is safe to repeat. It requires the operator scope.
func (c *Client) ImportBans(ctx context.Context, bans []AddressBan) error {
	for chunk := range slices.Chunk(bans, bansPerRequest) {
		if _, err := c.do(ctx, call{method: http.MethodPut, path: "/v1/bans", body: AddressBans{chunk}}); err != nil {
			return fmt.Errorf("import the banned addresses: %w", err)
		}
	}
	return nil
}
