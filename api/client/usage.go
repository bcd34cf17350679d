package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// OtherSites is the Site of the usage that is not attributed to a host. The API stores only a day's largest sites.
const OtherSites = "(other)"

// ProbeClient is the Client of the bytes that health probes used. They have no Site, and count as no requests.
const ProbeClient = "(probes)"

// UsageCounts is what gateways and probes sent through proxies, and how long managed instances existed. Clients that lease a
// proxy and connect to it directly are not counted.
type UsageCounts struct {
	// Requests and Tunnels count each attempt. The requests inside a tunnel are not visible.
	Requests int64 `json:"requests"`
	Tunnels  int64 `json:"tunnels"`
	// BytesSent and BytesReceived are measured on the connection to the proxy, including headers and handshakes.
	BytesSent       int64 `json:"bytesSent"`
	BytesReceived   int64 `json:"bytesReceived"`
	InstanceSeconds int64 `json:"instanceSeconds"`
	// RoundingSeconds is the billed time less InstanceSeconds, at providers that bill each started hour. It is negative
	// for a day that used up an hour that started the day before.
	RoundingSeconds int64 `json:"roundingSeconds,omitempty"`
	// Succeeded and Unsuccessful add up to Requests, except for the requests that version 0.4.0 counted.
	Succeeded    int64 `json:"succeeded,omitempty"`
	Unsuccessful int64 `json:"unsuccessful,omitempty"`
}

// Bytes returns the bytes in both directions.
func (c UsageCounts) Bytes() int64 { return c.BytesSent + c.BytesReceived }

// UsageRow is the usage of one group. The fields that the query does not group by are empty.
type UsageRow struct {
	// Day is a date in UTC, such as 2026-03-01.
	Day string `json:"day,omitempty"`
	// Pool is namespace/name. The name is empty for the namespace's proxies that are not in a pool.
	Pool string `json:"pool,omitempty"`
	// Client and Site are empty for instance time.
	Client string `json:"client,omitempty"`
	Site   string `json:"site,omitempty"`
	UsageCounts

	// Compared is the group's usage in the period UsageQuery.Compare.
	Compared UsageCounts `json:"compared,omitzero"`
}

// UsagePeriod is a range of dates in UTC that includes both ends.
type UsagePeriod struct {
	From string `json:"from"`
	To   string `json:"to"`
}

func (p UsagePeriod) String() string {
	if p.From == p.To {
		return p.From
	}
	return p.From + ".." + p.To
}

// Usage is a page of grouped totals.
type Usage struct {
	Period UsagePeriod `json:"period"`
	// Compared is zero unless the query compares two periods.
	Compared UsagePeriod `json:"compared,omitzero"`
	By       []string    `json:"by"`
	// Rows are sorted by day, and then by the most bytes or, in a comparison, the largest increase.
	Rows []UsageRow `json:"rows"`
	// Matches counts the rows on all pages, and Total sums them.
	Matches int      `json:"matches"`
	Total   UsageRow `json:"total"`
	// Warning says why the totals may be incomplete.
	Warning string `json:"warning,omitempty"`
	// Limits lists the byte limits that the caller may view, regardless of the query.
	Limits []ByteLimit `json:"limits,omitempty"`
	// Cost is nil unless a pool that the caller may read has or had a price.
	Cost *UsageCost `json:"cost,omitempty"`
}

// ByteLimit is the state of one byte limit of a pool or of a client's token.
type ByteLimit struct {
	// Either Pool, as namespace/name, or Client is set.
	Pool   string `json:"pool,omitempty"`
	Client string `json:"client,omitempty"`
	// Period is daily or monthly.
	Period   string    `json:"period"`
	Limit    int64     `json:"limit"`
	Used     int64     `json:"used"`
	ResetsAt time.Time `json:"resetsAt"`
	// ResetDay is the day of the month on which a monthly limit resets, if one is configured.
	ResetDay int32 `json:"resetDay,omitempty"`
	// Message describes the state and the remedy for people.
	Message string `json:"message"`
}

// Near reports whether at least 80% of the limit is used.
func (l ByteLimit) Near() bool { return l.Used >= l.Limit-l.Limit/5 }

// Reached reports whether gateways refuse further traffic.
func (l ByteLimit) Reached() bool { return l.Used >= l.Limit }

// UsageQuery selects and groups usage.
type UsageQuery struct {
	// Period is today (the default), yesterday, month, last-month, all, a number of days such as 7d, a date, a
	// month such as 2026-03, or FROM..TO.
	Period string
	// Compare is a second period, or "previous" for the one before Period.
	Compare string
	// Pool is a name or namespace/name.
	Pool, Client, Site string
	// By lists any of day, pool, client and site. It defaults to pool, client and site.
	By []string
	// Limit is the most rows to return, or 0 for all.
	Limit int
}

// Usage returns stored totals. The read scope covers the pools of the token's namespaces, and the crawler scope
// covers the token's own traffic.
func (c *Client) Usage(ctx context.Context, q UsageQuery) (u Usage, err error) {
	query := encodeQuery(map[string]string{
		"period": q.Period, "compare": q.Compare, "pool": q.Pool, "client": q.Client, "site": q.Site,
		"by": strings.Join(q.By, ","), "limit": strconv.Itoa(cmp.Or(q.Limit, math.MaxInt32)),
	})
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/usage" + query, timeout: time.Minute}, &u); err != nil {
		return u, fmt.Errorf("get the usage: %w", err)
	}
	return u, nil
}

// ByteLimits returns the byte limits that the token may view.
func (c *Client) ByteLimits(ctx context.Context) ([]ByteLimit, error) {
	u, err := c.Usage(ctx, UsageQuery{Limit: 1})
	return u.Limits, err
}

// ExportUsage returns all stored usage that the token may view, for ImportUsage.
func (c *Client) ExportUsage(ctx context.Context) ([]UsageRow, error) {
	u, err := c.Usage(ctx, UsageQuery{Period: "all", By: []string{"day", "pool", "client", "site"}})
	return u.Rows, err
}

// ImportUsage stores rows from ExportUsage. For each day, pool and client, the API retains the larger of the stored
// and the imported usage, so the call is safe to repeat. It skips expired days. It requires the operator scope.
func (c *Client) ImportUsage(ctx context.Context, rows []UsageRow) error {
	// One day fits the API's limit on a request body.
	days := map[string][]UsageRow{}
	for _, row := range rows {
		days[row.Day] = append(days[row.Day], row)
	}
	for _, day := range slices.Sorted(maps.Keys(days)) {
		body := map[string][]UsageRow{"rows": days[day]}
		if _, err := c.do(ctx, call{method: http.MethodPut, path: "/v1/usage", body: body}); err != nil {
			return fmt.Errorf("import the usage of %s: %w", day, err)
		}
	}
	return nil
}
