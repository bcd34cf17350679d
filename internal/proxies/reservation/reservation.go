// Package reservation defines the messages between the gateway and the lease API.
//
// A reservation is a lease that the gateway uses for one request after another, for any target.
// Reusing the lease saves an API call per request. The API still grants every reservation, so it
// enforces proxy capacity and quotas across all gateway replicas. The gateway follows a feed of
// proxies and cooldowns to know which reservation may serve which target.
package reservation

import (
	"strconv"
	"strings"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/pacing/shares"
)

// The routes, all POST.
const (
	PathReserve = "/v1/gateway/reserve"
	PathSync    = "/v1/gateway/sync"
	PathFeed    = "/v1/gateway/feed"
	PathTurn    = "/v1/gateway/turn"
	// These take the messages of pacing.Pacer.
	PathPaceWait    = "/v1/gateway/pace/wait"
	PathPaceObserve = "/v1/gateway/pace/observe"
	PathFindings    = "/v1/gateway/pace/findings"
)

// PathHeartbeat takes a shares.Heartbeat by PUT.
const PathHeartbeat = "/v1/gateway/heartbeat"

// These headers extend orders and renewals. They are not fields, because the API of the previous release would reject those.
const (
	// HeaderGateway holds shares.Heartbeat.Gateway, and HeaderGrace the seconds to add to a lease's TTL.
	HeaderGateway = "Fairlead-Gateway"
	HeaderGrace   = "Fairlead-Grace"
	// HeaderCrawler holds the IP address of the client whose token a gateway verifies.
	HeaderCrawler = "Fairlead-Crawler"
	// HeaderFromShare marks an order whose requests the gateway counts against its own share of the target's limits.
	HeaderFromShare = "Fairlead-Prepaid"
	// HeaderEarlyTrial marks an order that asks for a trial of the banned proxy Only, before its cooldown has ended.
	HeaderEarlyTrial = "Fairlead-Early-Trial"
	// HeaderRefused marks a Move away from a proxy that the target has refused.
	HeaderRefused = "Fairlead-Refused"
)

// MaxIDs limits the lease IDs in each Renew or Release list, so that a request fits the API's body limit.
const MaxIDs = 800

// Order requests one reservation.
type Order struct {
	attributes.Terms
	Target  string `json:"target"`
	Session string `json:"session,omitempty"`
	// From is the namespace/name of the preferred proxy. If it cannot be granted, the proxies after it are
	// tried in name order.
	From string `json:"from,omitempty"`
	// Only restricts the order to the proxy with this UID.
	Only string `json:"only,omitempty"`
	// Exclude lists the UIDs of proxies that must not be granted. It cannot be combined with Session.
	Exclude    []string `json:"exclude,omitempty"`
	TTLSeconds int64    `json:"ttlSeconds"`
	// Wait queues the order for up to a second if it cannot be granted at once.
	Wait bool `json:"wait,omitempty"`
	// SkipBusy is the number of leading Pools that the order does not wait for if they are at capacity.
	SkipBusy int `json:"skipBusy,omitempty"`
	// WaitedMillis is how long the client has waited so far. It is set only for a target with limits.
	WaitedMillis int64 `json:"waitedMillis,omitempty"`
	// Conceal rules out the proxies that reveal their client's address. A gateway sets it for plain HTTP.
	Conceal bool `json:"conceal,omitempty"`
	// Release lists reservations to end first, which frees their quota.
	Release []string `json:"release,omitempty"`
	// FromShare is sent as HeaderFromShare, and EarlyTrial as HeaderEarlyTrial.
	FromShare  bool `json:"-"`
	EarlyTrial bool `json:"-"`
}

// Turn asks the API to count a further request in the tunnel that has the reservation ID. The response is 204 when
// the request may be sent, or budget_exceeded after a few seconds.
type Turn struct {
	ID     string `json:"id"`
	Target string `json:"target"`
	// WaitedMillis is how long the request has waited so far.
	WaitedMillis int64 `json:"waitedMillis,omitempty"`
}

// Grant is a reservation.
type Grant struct {
	ID    string `json:"id"`
	Proxy Proxy  `json:"proxy"`
	// Endpoint holds the proxy's address and login. Placeholders in the login, such as {session}, are not filled in.
	Endpoint Endpoint `json:"endpoint"`
	// ExitIP is the address that the latest probe saw. A rotating proxy has none.
	ExitIP string `json:"exitIP,omitempty"`
	// Exit identifies the session's current exit address on a rotating proxy. It starts at 0, and increases
	// whenever the session moves to a new address because a client reported a ban or rate limit.
	Exit         int    `json:"exit,omitempty"`
	SessionMoved string `json:"sessionMoved,omitempty"`
	// Trial marks a reservation that tests whether a ban is over. It serves only one request.
	Trial bool `json:"trial,omitempty"`
	// GraceSeconds is what the API added to the TTL, for HeaderGrace.
	GraceSeconds int64 `json:"graceSeconds,omitempty"`
	// Autoscaled means that the proxy's pool would retain a member for this lease.
	Autoscaled bool `json:"autoscaled,omitempty"`
}

// Endpoint is how to connect to a proxy.
type Endpoint struct {
	Scheme   string `json:"scheme"`
	Address  string `json:"address"`
	Username string `json:"username,omitempty"`
	Password string `json:"password,omitempty"` // #nosec G117 -- the gateway needs it
	// CA holds PEM certificates that verify an https proxy, besides the system's roots.
	CA string `json:"ca,omitempty"`
}

// Refusal holds the fields of an API error that the gateway reads.
type Refusal struct {
	Error             string `json:"error"`
	Message           string `json:"message"`
	RetryAfterSeconds int64  `json:"retryAfterSeconds,omitempty"`
	// Unsupported means that the API does not know the route or a field of the request.
	Unsupported bool `json:"unsupported,omitempty"`
	// Final means that waiting cannot help. Either the selector matches no proxy and no pool, or the session is
	// bound to a proxy that does not match.
	Final bool `json:"final,omitempty"`
	// Starting means that a matching pool is about to have its first proxy.
	Starting bool `json:"starting,omitempty"`
	// These count the matching proxies by why they cannot be leased.
	AtCapacity int `json:"atCapacity,omitempty"`
	InCooldown int `json:"inCooldown,omitempty"`
	Unhealthy  int `json:"unhealthy,omitempty"`
	Draining   int `json:"draining,omitempty"`
}

// Cause names the main reason why none of the matching proxies could be leased, or is empty.
func (r *Refusal) Cause() string {
	if r.Starting {
		return CauseStarting
	}

	switch most := max(r.AtCapacity, r.InCooldown, r.Unhealthy+r.Draining); most {
	case 0:
		return ""
	case r.AtCapacity:
		return CauseAtCapacity
	case r.InCooldown:
		return CauseCooldown
	}
	return CauseUnhealthy
}

// The results of Refusal.Cause.
const (
	CauseAtCapacity = "at_capacity"
	CauseCooldown   = "cooldown"
	CauseUnhealthy  = "unhealthy"
	CauseStarting   = "starting"
)

// Sync renews and releases reservations. An empty one only checks the token.
type Sync struct {
	Renew   []string `json:"renew,omitempty"`
	Release []string `json:"release,omitempty"`
	Move    *Move    `json:"move,omitempty"`
	// The API sets these. Gateway is the value of HeaderGateway.
	Gateway string `json:"-"`
	Caller  Caller `json:"-"`
	// Found lists the paces that gateways have found for whole sites, which direct leases then follow.
	Found []FoundPace `json:"-"`
}

// Move rebinds a session for one target, after the session's own proxy has failed. ID is the reservation that
// served Target instead. Its proxy becomes the session's proxy for that target.
type Move struct {
	ID      string `json:"id"`
	Session string `json:"session"`
	Target  string `json:"target"`
	// Refused is sent as HeaderRefused.
	Refused bool `json:"-"`
}

// Caller describes the token of a call.
type Caller struct {
	// Client is the name of the caller's token. Quota is the number of leases that the token may hold, or 0 for
	// no limit.
	Client string `json:"client"`
	Quota  int    `json:"quota,omitempty"`
	// Namespaces limits the proxies that the token may lease.
	Namespaces access.Namespaces `json:"namespaces,omitzero"`
}

// Synced is the response to a Sync.
type Synced struct {
	Caller
	// Lost lists the reservations that could not be renewed.
	Lost []string `json:"lost,omitempty"`
	// TokenLimit is the error message if the token has reached its byte limit. PoolLimits has the messages of the
	// pools that have reached theirs, by namespace/name.
	TokenLimit string            `json:"tokenLimit,omitempty"`
	PoolLimits map[string]string `json:"poolLimits,omitempty"`
	// BytesLeft lists the byte limits that are not reached yet.
	BytesLeft []BytesLeft `json:"bytesLeft,omitempty"`
	// AutoscaledPools lists pools by namespace/name. It updates Grant.Autoscaled for a pool that has changed since.
	AutoscaledPools []string `json:"autoscaledPools,omitempty"`
}

// BytesLeft is what remains of one byte limit.
type BytesLeft struct {
	// Pool is namespace/name, or empty for a limit of the token.
	Pool  string `json:"pool,omitempty"`
	Bytes int64  `json:"bytes"`
}

// Cursor is a position in the feed. The zero value requests a snapshot.
type Cursor struct {
	Epoch    string `json:"epoch,omitempty"`
	Position int    `json:"position,omitempty"`
	// Pulse counts every change in the feed. Position counts only changes to proxies, whereas Pulse also counts
	// changes to the queue of waiting requests (see Update.Wanted).
	Pulse int `json:"pulse,omitempty"`
}

// Poll requests the changes since a cursor, and confirms that the gateway has applied all earlier changes.
type Poll struct {
	// Reader is a random ID of the polling gateway.
	Reader string `json:"reader"`
	Since  Cursor `json:"since"`
}

// Update holds the changes since a Cursor.
type Update struct {
	Cursor Cursor `json:"cursor"`
	// Namespaces are those of the polling token. The update covers only their proxies.
	Namespaces access.Namespaces `json:"namespaces,omitzero"`
	// Snapshot means that Proxies is complete. Only a snapshot has Budgeted, Bans and Rules, which name their
	// targets by pattern (see hostname.Match).
	Snapshot bool     `json:"snapshot,omitempty"`
	Proxies  []Proxy  `json:"proxies,omitempty"`
	Removed  []string `json:"removed,omitempty"`
	// Budgeted lists the targets that have a budget, which is a limit on leases per minute. Each request to such a
	// target must count against the budget. Limits has the figures, for a gateway that holds a share.
	Budgeted []string                `json:"budgeted,omitempty"`
	Limits   map[string]shares.Limit `json:"limits,omitzero"`
	Bans     map[string][]BanRule    `json:"bans,omitempty"`
	Rules    map[string]Rules        `json:"rules,omitempty"`
	// Cleared lists the hosts whose cooldowns an operator has cleared. Gateways forget what they have learned about them.
	Cleared []shares.SiteID `json:"cleared,omitempty"`
	// Wanted counts, by proxy UID, the requests that are waiting for capacity held by gateways' reservations.
	Wanted map[string]int `json:"wanted,omitempty"`
}

// Proxy is the state of a proxy, without its login.
type Proxy struct {
	UID string `json:"uid"`
	// Name is namespace/name.
	Name         string            `json:"name"`
	Address      string            `json:"address"`
	Attributes   map[string]string `json:"attributes,omitempty"`
	Placeholders []string          `json:"placeholders,omitempty"`
	MaxLeases    int               `json:"maxLeases"`
	Rotating     bool              `json:"rotating,omitempty"`
	// Managed is true if Fairlead runs the proxy. Unlike a vendor's proxy, it does not limit open connections.
	Managed bool `json:"managed,omitempty"`
	// RevealsClient is true if the proxy is known to add its client's address to plain HTTP requests.
	RevealsClient bool `json:"revealsClient,omitempty"`
	// Available is false while the proxy is unhealthy, draining or cooling down for all targets.
	Available bool                `json:"available,omitempty"`
	Cooldowns map[string]Cooldown `json:"cooldowns,omitempty"`
	// Unhealthy is true while the proxy is not Ready, as after failed probes.
	Unhealthy bool `json:"unhealthy,omitempty"`
	// Draining is true if the proxy drains, but is healthy and not cooling down for all targets.
	Draining bool `json:"draining,omitempty"`
	// Rejections lists the latest bans and rate limits that were reported for a rotating proxy. Each affects only
	// one exit address, so it does not put the proxy into a cooldown.
	Rejections []Rejection `json:"rejections,omitempty"`
}

// Rejection is a ban or rate limit of one exit address of a rotating proxy.
type Rejection struct {
	// ID is random. It lets a gateway recognize a rejection that it has already applied.
	ID     string `json:"id"`
	Target string `json:"target"`
	// Exit identifies the rejected exit address. It is the value that the function SessionID returns for the lease
	// on which the ban or rate limit was reported.
	Exit   string `json:"exit"`
	Banned bool   `json:"banned,omitempty"`
}

// Cooldown is the state of a proxy for one target.
type Cooldown string

// The cooldown states. A target without an entry has no cooldown.
const (
	Cooling Cooldown = "cooling"
	Banned  Cooldown = "banned"
	// TrialDue means that the waiting time after a ban has passed. The API grants one trial lease, which tests
	// whether the target accepts the proxy again.
	TrialDue Cooldown = "trial"
)

// BanRule recognizes a target's block page. All fields that are set must match.
type BanRule struct {
	Status []int `json:"status,omitempty"`
	// Header is the name of a response header. Value is text that the header must contain.
	Header string `json:"header,omitempty"`
	Value  string `json:"value,omitempty"`
	// Body is text in the first 64 KiB of the decoded body.
	Body string `json:"body,omitempty"`
}

// SessionID returns the value of the placeholder {session} for a lease. If the lease has no session, the value
// is derived from leaseID.
func SessionID(leaseID, client, session string, exit int) string {
	if session == "" {
		return attributes.SessionID(leaseID)
	}
	return attributes.SessionID(client, session, strconv.Itoa(exit))
}

// HandleSeparator joins a reservation's ID and a target in the Fairlead-Lease header.
const HandleSeparator = "@"

// SplitHandle returns the parts of a Fairlead-Lease value. A plain lease ID has no target.
func SplitHandle(handle string) (id, target string) {
	id, target, _ = strings.Cut(handle, HandleSeparator)
	return id, target
}

// MaxName is the longest name or ID that a client may choose, in bytes.
const MaxName = 253

// MaxPools is the limit on an ordered list of pools.
const MaxPools = 8
