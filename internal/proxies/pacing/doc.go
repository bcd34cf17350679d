// Package pacing decides when a request may be sent to a site. It learns a site's limits from its refusals; its package
// shares enforces the limits that an operator has set. docs/proxies/site-limits.md describes the feature for users.
//
//	request at the gateway
//	  |
//	  v
//	Pacer <------------+   grants a turn on one proxy, when the lanes allow it (wait_*.go)
//	  |                |
//	  v                |
//	shares.Spender     |   charges the gateway's share of the set limits, which the API's shares.Dealer grants
//	  |                |
//	  v                |
//	the site responds  |
//	  |                |
//	  v                |
//	HoldMemory         |   decides how long a refusal may be withheld from the client (hold_*.go)
//	  |                |
//	  v          retry |
//	Ticket ------------+   blames the page, the address or the site (classify_*.go); a Controller pauses the lane
//	  |                    (pace_*.go)
//	  v
//	response to the client
//
// At a host that shows no limit, a request does not queue: it gets its proxy first, and then its turn.
//
// Only wait_*.go has a lock, a clock and timers. The other files are pure functions of their state and the time that
// they are given.
//
// The gateway drives this flow in turn.go and refused.go. api/server serves the Pacer that gateways share, in pace.go.
package pacing
