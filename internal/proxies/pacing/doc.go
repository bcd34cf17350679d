// Package pacing groups the packages that decide when a request may be sent to a site. It has no code.
// docs/proxies/site-limits.md describes the feature for users.
//
// Package shares enforces the limits that an operator has set. The others learn a site's limits from its refusals:
//
//	request at the gateway
//	  |
//	  v
//	Pacer <---------+   grants a turn on one proxy, when the lanes of package pace allow it
//	  |                  |
//	  v                  |
//	shares.Spender       |   charges the gateway's share of the set limits, which the API's shares.Dealer grants
//	  |                  |
//	  v                  |
//	the site responds    |
//	  |                  |
//	  v                  |
//	HoldMemory          |   decides how long a refusal may be withheld from the client
//	  |                  |
//	  v            retry |
//	Ticket -----+   blames the page, the address or the site; Controller pauses the lane
//	  |
//	  v
//	response to the client
//
// At a host that shows no limit, a request does not queue: it gets its proxy first, and then its turn.
//
// # Elsewhere
//
// internal/proxies/gateway drives this flow in turn.go and refused.go, and its package slots has the Spender.
// api/server serves the Pacer that gateways share.
//
// These components are in other folders:
//
//   - internal/proxies/lease has the Dealer, and applies limits and findings to direct leases.
//   - api/server reads the limits, in targets.go.
//   - internal/proxies/reservation has the messages between the gateway and the API.
package pacing
