package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// Pool is the state of a ProxyPool.
type Pool struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// UID is that of the Kubernetes object.
	UID string `json:"uid,omitempty"`
	// Provider is set if the pool runs its own proxies. List is set if the pool gets them from a proxy list.
	Provider   string    `json:"provider,omitempty"`
	List       *PoolList `json:"list,omitempty"`
	Autoscaled bool      `json:"autoscaled,omitempty"`
	Desired    int32     `json:"desired"`
	Ready      int32     `json:"ready"`
	Updated    int32     `json:"updated"`
	Draining   int32     `json:"draining"`
	// Reason and Message come from the pool's Ready condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Warning is set if the caller can see a pool of the same name in another namespace, or has scaled a pool that
	// another tool manages.
	Warning  string        `json:"warning,omitempty"`
	Settings *PoolSettings `json:"settings,omitempty"`
	// ExitsRotate is set if members change their exit address with each connection, but the pool is not marked as rotating.
	ExitsRotate *PoolRotation `json:"exitsRotate,omitempty"`
}

// PoolRotation is a pool's ExitsRotate condition.
type PoolRotation struct {
	// Reason is AllProxies or SomeProxies.
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// PoolList describes the proxy list that a pool mirrors.
type PoolList struct {
	// Secret names the Secret that holds the list. For a downloaded list, Host names the server instead.
	Secret string `json:"secret,omitempty"`
	Host   string `json:"host,omitempty"`
	// Link means that Secret holds a link from which the list is downloaded.
	Link bool `json:"link,omitempty"`
	// ReadAt is when the list was last read successfully, or zero.
	ReadAt time.Time `json:"readAt,omitzero"`
	// Problem explains why the latest attempt to read the list failed.
	Problem      string `json:"problem,omitempty"`
	InvalidLines int32  `json:"invalidLines"`
}

// PoolImport creates or updates a pool from a proxy list. An omitted setting retains the pool's current value.
// The exception is Format: if it is omitted, the format is detected again.
type PoolImport struct {
	// List is the text of the list. Alternatively, File is the content of a file, which may be
	// UTF-16 or gzip-compressed. The request is limited to 2 MiB.
	List string `json:"list,omitempty"`
	File []byte `json:"file,omitempty"`
	// Link, in place of a list, is a URL from which the pool downloads its list every RefreshInterval, such as 1h. It is
	// stored in a Secret. The import does not download it, so its result has no entries.
	Link            string `json:"link,omitempty"`
	RefreshInterval string `json:"refreshInterval,omitempty"`
	// Login is user:password for the entries that have none, and is stored in a Secret. The value none removes it.
	Login string `json:"login,omitempty"`
	// Add retains the entries of the pool's current list.
	Add bool `json:"add,omitempty"`
	// Scheme applies to the entries that do not specify one.
	Scheme string `json:"scheme,omitempty"`
	// Format names the fields of a list entry, such as host and port, in the order in which they appear. By
	// default the order is detected.
	Format     string            `json:"format,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
	MaxLeases  int32             `json:"maxLeases,omitempty"`
	Rotating   *bool             `json:"rotating,omitempty"`
	ProbeURL   string            `json:"probeURL,omitempty"`
	// DryRun validates the import and stores nothing.
	DryRun bool `json:"dryRun,omitempty"`
}

// PoolImportResult describes how the API parsed a list. It contains no credentials.
type PoolImportResult struct {
	// Created is true if the pool did not exist.
	Created bool `json:"created"`
	// MarkedRotating is true if the new pool is rotating because a login has a placeholder, and Rotating was not set.
	MarkedRotating bool `json:"markedRotating,omitempty"`
	// Proxies counts the valid entries, and Entries has the first 100 in sorted order.
	Proxies int         `json:"proxies"`
	Entries []PoolEntry `json:"entries"`
	// Added and Removed count the members that the list creates and deletes. Excluded counts the entries that get
	// no member, because the pool excludes them.
	Added        int `json:"added"`
	Removed      int `json:"removed"`
	Excluded     int `json:"excluded,omitempty"`
	Duplicates   int `json:"duplicates"`
	InvalidLines int `json:"invalidLines"`
	// Errors describes the first 20 invalid lines.
	Errors  []string `json:"errors,omitempty"`
	Warning string   `json:"warning,omitempty"`
}

// PoolEntry is one proxy of a list.
type PoolEntry struct {
	Scheme     string            `json:"scheme"`
	Host       string            `json:"host"`
	Port       int32             `json:"port"`
	HasLogin   bool              `json:"hasLogin"`
	Attributes map[string]string `json:"attributes,omitempty"`
}

// Pools lists all pools, sorted by namespace and name. It requires the read or operator scope.
func (c *Client) Pools(ctx context.Context) ([]Pool, error) {
	var list struct {
		Pools []Pool `json:"pools"`
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/pools"}, &list); err != nil {
		return nil, fmt.Errorf("list pools: %w", err)
	}
	return list.Pools, nil
}

// ImportNamespace returns the namespace in which the API creates pools by default, or "" if the caller may not read it.
func (c *Client) ImportNamespace(ctx context.Context) (string, error) {
	var list struct {
		ImportNamespace string `json:"importNamespace"`
	}

	err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/pools"}, &list)

	return list.ImportNamespace, err
}

// ScalePool sets the replicas of a pool. It requires the operator scope.
func (c *Client) ScalePool(ctx context.Context, namespace, name string, replicas int32) (pool Pool, err error) {
	op := call{method: http.MethodPut, path: poolPath(namespace, name) + "/scale", body: map[string]int32{"replicas": replicas}, timeout: writeTimeout}
	if err := c.doInto(ctx, op, &pool); err != nil {
		return pool, fmt.Errorf("scale pool %s/%s: %w", namespace, name, err)
	}
	return pool, nil
}

// ImportPool replaces the list of a pool, and creates the pool if necessary. It does not wait for the proxies to
// become Ready. It requires the operator scope.
func (c *Client) ImportPool(ctx context.Context, namespace, name string, i PoolImport) (result PoolImportResult, err error) {
	if err := c.doInto(ctx, call{method: http.MethodPut, path: poolPath(namespace, name) + "/list", body: i, timeout: writeTimeout}, &result); err != nil {
		return result, fmt.Errorf("import pool %s/%s: %w", namespace, name, err)
	}
	return result, nil
}

func poolPath(namespace, name string) string {
	return "/v1/pools/" + url.PathEscape(namespace) + "/" + url.PathEscape(name)
}
