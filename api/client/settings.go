package client

import (
	"context"
	"net/http"
	"net/url"
)

// TokenSettings changes the fields of a TokenSpec. Nil leaves one unchanged, and an empty value removes it.
type TokenSettings struct {
	Scopes       []string `json:"scopes,omitzero"`
	Namespaces   []string `json:"namespaces,omitzero"`
	MaxLeases    *int     `json:"maxLeases,omitempty"`
	MaxWaiting   *int     `json:"maxWaiting,omitempty"`
	DailyBytes   *string  `json:"dailyBytes,omitempty"`
	MonthlyBytes *string  `json:"monthlyBytes,omitempty"`
	ResetDay     *int32   `json:"resetDay,omitempty"`
}

// ProviderSettings are the fields of a ProviderSpec that can change without losing sight of the provider's instances. In
// a request, nil leaves one unchanged, and any other list replaces it.
type ProviderSettings struct {
	Locations         []string `json:"locations,omitzero"`
	SSHKeys           []string `json:"sshKeys,omitzero"`
	Subnets           []string `json:"subnets,omitzero"`
	AllowedClients    []string `json:"allowedClients,omitzero"`
	Addresses         []string `json:"addresses,omitzero"`
	AllowDestinations []string `json:"allowDestinations,omitzero"`
}

// SetToken changes a token's settings, and retains its secret. It requires the operator scope.
func (c *Client) SetToken(ctx context.Context, name string, s TokenSettings) (Change, error) {
	return exchange[Change](ctx, c, "change the token", call{method: http.MethodPatch, path: "/v1/tokens/" + url.PathEscape(name), body: s})
}

// SetProvider changes a provider if it passes its check with the new settings. It requires the operator scope.
func (c *Client) SetProvider(ctx context.Context, name string, s ProviderSettings) (Change, error) {
	return exchange[Change](ctx, c, "change the provider", call{method: http.MethodPatch, path: "/v1/providers/" + url.PathEscape(name), body: s})
}
