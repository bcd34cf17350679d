package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Window is a period that ends now.
type Window string

// Supported windows. The start of LastHour is rounded down to a multiple of five minutes, and the start of LastDay
// to a full hour.
const (
	LastHour Window = "hour"
	LastDay  Window = "day"
)

// TrafficCounts sums the traffic of a period. A request that a gateway retries counts once for
// each proxy that it tried.
type TrafficCounts struct {
	// Requests is the sum of Succeeded, Banned, RateLimited, HTTPErrors and Failed.
	Requests int64 `json:"requests"`
	// Succeeded counts responses with a status below 400 that match no ban rule.
	Succeeded int64 `json:"succeeded"`
	// Banned counts responses that have status 403 or match a ban rule, unless the gateway has found that they are a
	// limit (RateLimited) or concern their page (HTTPErrors).
	Banned      int64 `json:"banned"`
	RateLimited int64 `json:"rateLimited"`
	// HTTPErrors counts the site's other responses with a status of 400 or above.
	HTTPErrors int64 `json:"httpErrors"`
	// Failed counts requests that got no response from the site.
	Failed int64 `json:"failed"`
	// Reported is how many of Requests come from clients' lease reports instead of from a gateway.
	Reported int64 `json:"reported"`
	// Tunnels counts the CONNECT tunnels that were opened, and TunnelsFailed those that failed to open. The
	// requests inside a tunnel are not visible.
	Tunnels       int64 `json:"tunnels"`
	TunnelsFailed int64 `json:"tunnelsFailed"`
	BytesSent     int64 `json:"bytesSent"`
	BytesReceived int64 `json:"bytesReceived"`
	// LatencyMillis is the mean time until a response header arrived or a tunnel opened. It is 0 if nothing was
	// measured.
	LatencyMillis float64 `json:"latencyMillis"`
	// Refused counts the requests and tunnels that a gateway answered with its own error. WaitMillis is the mean time
	// that a gateway waited for a lease, whether or not it got one. Both are 0 for a proxy.
	Refused    int64   `json:"refused"`
	WaitMillis float64 `json:"waitMillis"`
	// NoProxy is how many of Refused got no proxy: a gateway answered 503, or the client disconnected while it waited.
	NoProxy int64 `json:"noProxy,omitempty"`
}

// SuccessRate returns the fraction of requests that succeeded, including those that got no proxy. known is false if
// there were no requests, or if the only data is failure reports from clients. Most clients do not report successes,
// so a rate of 0 would then be misleading.
func (c TrafficCounts) SuccessRate() (rate float64, known bool) {
	tunnels := c.Tunnels + c.TunnelsFailed
	if c.Succeeded == 0 && c.Requests == c.Reported {
		return 0, c.NoProxy > 0 && tunnels == 0
	}
	// NoProxy includes tunnels, which are not part of the rate, so only the requests' share of it counts.
	requests := float64(c.Requests)
	noProxy := float64(c.NoProxy) * requests / (requests + float64(tunnels))
	return float64(c.Succeeded) / (requests + noProxy), true
}

// TrafficPeriod is the time that statistics cover.
type TrafficPeriod struct {
	Window Window    `json:"window"`
	From   time.Time `json:"from"`
	// CountingSince is when the API's current leader started to collect statistics. Earlier traffic is not
	// known.
	CountingSince time.Time `json:"countingSince"`
}

// Traffic is a time series.
type Traffic struct {
	TrafficPeriod

	Total       TrafficCounts `json:"total"`
	StepSeconds int           `json:"stepSeconds"`
	// Points has an entry for each step since From. The last step is still in progress.
	Points []TrafficCounts `json:"points"`
	// Refusals explains Total.Refused. It has the 20 latest kinds, newest first.
	Refusals []Refusal `json:"refusals,omitempty"`
	// Failures has the 20 latest failed requests, newest first. Unless the query names a site, at most 5 are of one host.
	Failures []FailedRequest `json:"failures,omitempty"`
	// Runs has the 20 latest runs of `fairlead connect`, newest first. A query by pool or proxy has none.
	Runs []Run `json:"runs,omitempty"`
	// Client is set for a query by client, unless the caller is limited to namespaces.
	Client *Standing `json:"client,omitempty"`
}

// Run is the traffic of the runs of `fairlead connect` that have one name and one token.
type Run struct {
	Name string `json:"name"`
	// Client is the name of the token.
	Client string `json:"client"`
	// Last is when a gateway last reported traffic of the run.
	Last time.Time `json:"last"`
	TrafficCounts
}

// FailedRequest is a request or tunnel through a gateway that ended without a successful response.
type FailedRequest struct {
	Time   time.Time `json:"time"`
	Client string    `json:"client"`
	Host   string    `json:"host"`
	// Proxy (namespace/name) and ExitIP belong to the attempt whose outcome the client got. They are empty if no proxy
	// was tried.
	Proxy    string `json:"proxy,omitempty"`
	ExitIP   string `json:"exitIP,omitempty"`
	Attempts int    `json:"attempts"`
	Status   int    `json:"status"`
	// Reason is banned, rate_limited, http_error or incomplete for a response of the site, and otherwise as in Refusal.
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
}

// TrafficQuery selects a time series. At most one of Pool, Proxy, Site and Client may be set.
type TrafficQuery struct {
	// Window defaults to LastHour.
	Window Window
	// Pool and Proxy are namespace/name.
	Pool, Proxy string
	Site        string
	// Client is the name of a token.
	Client string
	// Before, if set, omits the failed requests from that time on. It does not affect the counts.
	Before time.Time
}

// Site is the traffic to one host.
type Site struct {
	Host string `json:"host"`
	TrafficCounts

	// FailingProxies counts the proxies that are failing for the site, or have a cooldown that it caused.
	FailingProxies int `json:"failingProxies"`
	// Failing lists the first three of those proxies in name order, as namespace/name.
	Failing []string `json:"failing,omitempty"`
	// FailingSince is the earliest time at which one of those proxies started to fail, or zero if unknown.
	FailingSince time.Time `json:"failingSince,omitzero"`
}

// SiteList is a page of sites: those with failing proxies first, then the busiest.
type SiteList struct {
	TrafficPeriod

	Sites []Site `json:"sites"`
	// Matches counts the sites on all pages.
	Matches int `json:"matches"`
	// Other sums the traffic to untracked sites, which appear on no page. The API tracks only a limited number of
	// sites.
	Other TrafficCounts `json:"other"`
}

// SiteProxy is the traffic to one host through one proxy.
type SiteProxy struct {
	// Proxy is namespace/name.
	Proxy  string `json:"proxy"`
	ExitIP string `json:"exitIP,omitempty"`
	// Deleted is true if the proxy no longer exists. It then does not count as failing.
	Deleted bool `json:"deleted,omitempty"`
	// Unavailable is why the proxy cannot be leased for any site: unhealthy, draining or cooldown. It is empty otherwise.
	Unavailable string `json:"unavailable,omitempty"`
	TrafficCounts

	// FailingSince is the time of the first failure since the last success, or zero if there is none.
	FailingSince time.Time `json:"failingSince,omitzero"`
	// Failure is the kind of the latest failure since the last success: banned, rate_limited or failed.
	Failure     string    `json:"failure,omitempty"`
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	// Cooldown is the proxy's active cooldown for this site, or nil. A cooldown that applies to all sites is not
	// included.
	Cooldown *Cooldown `json:"cooldown,omitempty"`
}

// Failing reports whether the proxy is failing for the site, or has a cooldown that the site caused.
func (p SiteProxy) Failing() bool { return !p.FailingSince.IsZero() || p.hasCooldownFromSite() }

func (p SiteProxy) hasCooldownFromSite() bool { return p.Cooldown != nil && !p.Cooldown.ByOperator() }

// DescribeFailure returns the proxy's failure for people: banned, refused, rate_limited, failed, or "" for none. A proxy is
// banned only while it has a ban's cooldown, because a 403 or a ban page may still turn out to be a limit.
func (p SiteProxy) DescribeFailure() string {
	switch {
	case p.hasCooldownFromSite() && (p.Failure == "" || p.Failure == string(Banned)):
		return string(p.Cooldown.Result)
	case p.Failure == string(Banned):
		return "refused"
	}

	return p.Failure
}

// SiteDetails is a site with a page of its proxies: the failing ones first, then the busiest.
type SiteDetails struct {
	TrafficPeriod
	Site

	Proxies []SiteProxy `json:"proxies"`
	// Matches counts the proxies on all pages.
	Matches int `json:"matches"`
	// Other sums the site's traffic through untracked proxies, which appear on no page. The API tracks only a
	// limited number of combinations of site and proxy.
	Other TrafficCounts `json:"other"`
	// Advice is nil unless the crawl of the site went badly for a known cause.
	Advice *Advice `json:"advice,omitempty"`
	// Limits is nil unless the targets file limits the site.
	Limits    *SiteLimits    `json:"limits,omitempty"`
	Slowdowns []SiteSlowdown `json:"slowdowns,omitempty"`
	// Findings say what the gateways have learned of the site's own limits, for each pool that has met one.
	Findings []SiteFinding `json:"findings,omitempty"`
	// Entry is nil unless the targets file has an entry for the site.
	Entry *SiteEntry `json:"entry,omitempty"`
	// Moves lists the sessions that moved within the window, newest first, and at most 20 for each namespace.
	Moves []SessionMove `json:"moves,omitempty"`
	// Runs, Refusals and Failures are as in Traffic.
	Runs     []Run           `json:"runs,omitempty"`
	Refusals []Refusal       `json:"refusals,omitempty"`
	Failures []FailedRequest `json:"failures,omitempty"`
	// Bans has the latest ban of each address in the last 7 days, newest first. It is limited like Proxies, but has no
	// further pages. BanMatches is its length without that limit.
	Bans       []AddressBan `json:"bans,omitempty"`
	BanMatches int          `json:"banMatches,omitempty"`
}

// Advice explains why the crawl of a site went badly.
type Advice struct {
	// Cause is redirects, certificate, login or exit. Later releases may add others.
	Cause string `json:"cause"`
	// Message describes the cause and its remedy for people.
	Message string `json:"message"`
	// Command applies the remedy, if one command can. Its words in capitals are placeholders.
	Command string `json:"command,omitempty"`
}

// String returns the message, with the command on a line of its own.
func (a *Advice) String() string {
	if a.Command == "" {
		return a.Message
	}

	return a.Message + "\n  " + a.Command
}

// SiteQuery selects a page of sites, or of one site's proxies.
type SiteQuery struct {
	// Window defaults to LastHour.
	Window Window
	// Search lists words that must all occur in a site's host, or in a proxy's name or exit IP.
	Search string
	// Limit defaults to 100.
	Limit, Offset int
}

// Traffic returns a time series. It requires the read or operator scope.
func (c *Client) Traffic(ctx context.Context, q TrafficQuery) (t Traffic, err error) {
	parameters := map[string]string{"window": string(q.Window), "pool": q.Pool, "proxy": q.Proxy, "site": q.Site, "client": q.Client}
	if !q.Before.IsZero() {
		parameters["before"] = q.Before.UTC().Format(time.RFC3339Nano)
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/traffic" + encodeQuery(parameters)}, &t); err != nil {
		return t, fmt.Errorf("get the traffic: %w", err)
	}
	return t, nil
}

// Sites lists the hosts that were crawled. It requires the read or operator scope.
func (c *Client) Sites(ctx context.Context, q SiteQuery) (list SiteList, err error) {
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/sites" + q.encode()}, &list); err != nil {
		return list, fmt.Errorf("list sites: %w", err)
	}
	return list, nil
}

// Site returns the traffic to a host, broken down by proxy. It requires the read or operator scope.
func (c *Client) Site(ctx context.Context, host string, q SiteQuery) (site SiteDetails, err error) {
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/sites/" + url.PathEscape(host) + q.encode()}, &site); err != nil {
		return site, fmt.Errorf("get site %s: %w", host, err)
	}
	return site, nil
}

func (q SiteQuery) encode() string {
	parameters := map[string]string{"window": string(q.Window), "search": q.Search}
	for name, n := range map[string]int{"limit": q.Limit, "offset": q.Offset} {
		if n != 0 {
			parameters[name] = strconv.Itoa(n)
		}
	}
	return encodeQuery(parameters)
}

// encodeQuery returns a URL query string, including the leading "?". It omits empty parameters.
func encodeQuery(parameters map[string]string) string {
	query := url.Values{}
	for name, value := range parameters {
		if value != "" {
			query.Set(name, value)
		}
	}
	return "?" + query.Encode()
}
