package client

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
)

// PoolSettings are the everyday settings of a pool. In a request, nil leaves a setting unchanged, and an empty string
// removes it. Durations are written like 10m, prices like 3.50, and byte limits like 50GB.
type PoolSettings struct {
	Provider *string `json:"provider,omitempty"`
	// Replicas sets a fixed size, and ends autoscaling.
	Replicas *int32 `json:"replicas,omitempty"`
	// Min, Max and IdleAfter let demand set the size. Min defaults to 0, and Max to the current size.
	Min       *int32  `json:"min,omitempty"`
	Max       *int32  `json:"max,omitempty"`
	IdleAfter *string `json:"idleAfter,omitempty"`
	// WakeTo is the smallest size while the pool is in use, and lets it grow while requests wait for a rate of each
	// address. When autoscaling starts, it defaults to the current size. 0 removes it.
	WakeTo    *int32 `json:"wakeTo,omitempty"`
	MaxLeases *int32 `json:"maxLeases,omitempty"`
	// ReplaceAfterBans replaces a proxy after this many bans within BanWindow. 0 removes both.
	ReplaceAfterBans *int32  `json:"replaceAfterBans,omitempty"`
	BanWindow        *string `json:"banWindow,omitempty"`
	ProbeInterval    *string `json:"probeInterval,omitempty"`

	Currency     *string `json:"currency,omitempty"`
	PricePerGB   *string `json:"pricePerGB,omitempty"`
	PricePerHour *string `json:"pricePerHour,omitempty"`
	// PricePerMonth is a fee for the whole pool.
	PricePerMonth *string `json:"pricePerMonth,omitempty"`
	DailyLimit    *string `json:"dailyLimit,omitempty"`
	MonthlyLimit  *string `json:"monthlyLimit,omitempty"`
	// ResetDay is the day of the month on which MonthlyLimit resets. 0 removes it.
	ResetDay *int32 `json:"resetDay,omitempty"`

	// Exclude removes members of a list, also from later versions of the list, and Include undoes that. Each item is
	// a member's name, host or host:port, or in Exclude its exit address. In a response, Exclude has everything that is
	// excluded.
	Exclude []string `json:"exclude,omitempty"`
	Include []string `json:"include,omitempty"`
}

// NewPool describes a pool that runs its own proxies. Provider is required. Without a size, the pool has one proxy.
type NewPool struct {
	// Namespace defaults to the API's --import-namespace.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	PoolSettings
}

// PoolDeletion says what the deletion of a pool removes.
type PoolDeletion struct {
	Members int `json:"members"`
	// ListSecret names the Secret of the pool's list if that is deleted too.
	ListSecret string `json:"listSecret,omitempty"`
	// Summary describes what is deleted and retained.
	Summary string `json:"summary"`
}

// CreatePool creates a pool, and does not wait for its proxies. It requires the operator scope.
func (c *Client) CreatePool(ctx context.Context, p NewPool) (pool Pool, err error) {
	if err := c.doInto(ctx, call{method: http.MethodPost, path: "/v1/pools", body: p, once: true, timeout: writeTimeout}, &pool); err != nil {
		return pool, fmt.Errorf("create pool %s: %w", p.Name, err)
	}
	return pool, nil
}

// SetPool changes the given settings of a pool: all of them, or none. It requires the operator scope.
func (c *Client) SetPool(ctx context.Context, namespace, name string, s PoolSettings) (pool Pool, err error) {
	if err := c.doInto(ctx, call{method: http.MethodPatch, path: poolPath(namespace, name), body: s, timeout: writeTimeout}, &pool); err != nil {
		return pool, fmt.Errorf("change pool %s/%s: %w", namespace, name, err)
	}
	return pool, nil
}

// DeletePool starts to delete a pool, its members and its imported list. With dryRun it only reports what it would
// delete. It requires the operator scope.
func (c *Client) DeletePool(ctx context.Context, namespace, name string, dryRun bool) (d PoolDeletion, err error) {
	path := poolPath(namespace, name) + "?dryRun=" + strconv.FormatBool(dryRun)
	if err := c.doInto(ctx, call{method: http.MethodDelete, path: path, timeout: writeTimeout}, &d); err != nil {
		return d, fmt.Errorf("delete pool %s/%s: %w", namespace, name, err)
	}
	return d, nil
}
