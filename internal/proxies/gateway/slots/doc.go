// Package slots hands out the capacity of proxies to the gateway's requests.
//
// A slot is a lease that carries one request or tunnel at a time, so maxLeases and quotas bound concurrency
// across all gateway replicas. The broker follows the API's feed of proxies and cooldowns, selects a proxy
// locally, and reuses an idle slot on it. If there is no such slot, the broker sends the API an order, which is
// a request for a new slot.
//
// The broker also holds a share of every site limit, which it spends without an order (see package shares). A request
// needs its own order if that share is too small or recalled, or if the request is a trial, which tests a proxy after
// a ban. While the API is unavailable, the broker continues with the slots and the share that it has (see outage.go).
//
// Start at Broker.Get in get.go.
//
// # Routes
//
// A lease for each request would cost two journal writes, so the gateway reuses its leases. The API calls a slot a
// reservation. The broker uses these routes, whose messages are in internal/proxies/reservation:
//
//   - /v1/gateway/reserve: orders one slot. See order.go; in internal/proxies/lease, acquire.go.
//   - /v1/gateway/sync: renews and releases one token's slots in a batch, and verifies the token. See account.go; in
//     internal/proxies/lease, reservation.go.
//   - /v1/gateway/turn: asks for the turn of a further request in a tunnel, without a lease. See turn.go; in
//     internal/proxies/lease, tunnelturn.go.
//   - /v1/gateway/feed: long-polls for changes to proxies, cooldowns and target rules, and for the proxies that queued
//     requests want. See feed.go; in internal/proxies/lease, feed.go.
//   - /v1/gateway/heartbeat: renews its share of the site limits twice a second, and learns whether the API is
//     available. See heartbeat.go; in internal/proxies/lease, gateways.go.
//
// Broker.Get picks the next proxy from its copy of the fleet (pick.go, delivery.go). It takes an idle slot of the same
// token there, or orders one. If every proxy is full, it evicts a tunnel or queues at the API. A trial, and a request
// that the gateway's share does not cover, get their own lease, because the engine must count them. The broker reads
// time only from Options.Clock, and link holds the state of its connection.
//
// A slot lasts as follows; see slot.go.
//
//   - in use: 30 s from its grant, or 1 s for a session or a token with a quota.
//   - idle: 2 s, or until another client waits.
//   - a spare, which is a token's last idle slot on a proxy with maxLeases of 4 or more: 30 s. Spares take at most
//     half of a proxy.
//   - the token's last in a pool: 15 minutes, or 30 s in an autoscaled pool.
//
// # Choosing a proxy
//
// Equal proxies take turns for each host. The broker skips a proxy if one of the next few would finish the request
// more than twice as soon (delivery.go). It judges that by the requests in progress on each proxy, and by how long its
// last three took to their last byte, compared with what is typical for their hosts. An unfinished request counts with
// its age. A slow proxy gets a request again after 15 s, and its whole share back once that is fast. Slow proxies are
// also used while the others are full or at a site's limit.
//
// # Idle tunnels
//
// When a request would have to wait, it takes the slot of the tunnel that has been idle longest (evict.go). A tunnel
// on an External proxy is closed after 0.25 to 2 s of silence, sooner when many are idle. One that may not have
// carried a response yet counts as idle after 5 s. If no tunnel is idle, a request that has waited for a second ends
// the oldest busy one.
//
// # Shares and outages
//
// internal/proxies/pacing/shares holds the accounting of both sides, without I/O, locks or clocks: the gateway's Spender and
// the engine's Dealer.
//
//   - share: A gateway's fraction of every site limit, including those of hosts that it has not seen. It is a set of
//     up to 48 of 60 bits.
//   - turn: Permission for one request, from a share or from the engine.
//   - recall: The engine's demand that the gateways stop spending their shares of one site.
//
// Take perMinute: 600 and one gateway. Its share gives it a turn every 125 ms, and the engine has the other 120 a
// minute. A crawler wants more:
//
//  1. Requests have waited for the share for 1 s, so the gateway sends an order, or asks for a turn.
//  2. The engine has to wait too, so it recalls the site in its next heartbeat response.
//  3. The gateway's next heartbeat confirms the recall, with what recent requests still occupy.
//  4. The engine grants all 600 a minute, until no request has waited for 10 s.
//
// The engine always grants a rate below 60 a minute itself, because the requests of two gateways could coincide. It
// also places the tunnels to a site with a limit per proxy. TestSiteLimitsHoldThroughFaults runs the API and several
// brokers through the events below in virtual time, and checks each limit as the site sees it.
//
//   - A call is unanswered for 250 ms: The gateway stops giving up slots.
//   - A call fails, or a heartbeat takes 2.5 s: The gateway is down: it orders nothing, and serves from its slots
//     (outage.go).
//   - No contact: The gateway spends its share of recalled sites too, after 2.5 s. The engine withholds that share
//     after 2 s. Each heartbeat names the last response that arrived, so no clocks need to agree.
//   - The grace period ends: The gateway stops. The engine frees the share. The grace is part of each slot's TTL, so
//     the slots expire.
//   - The gateway has ended: The engine withholds perProxyPerMinute and a perMinute below 60 for another minute, and
//     then passes the share on.
//   - A grant is lost: The gateway reports the age of its oldest renewal in each heartbeat. The engine ends the
//     gateway's older leases, without grace.
//   - SIGTERM: The gateway announces when it exits. The engine frees its share and leases then, even if it is killed
//     first.
//   - The API restarts: The gateway continues. The engine loads the shares from the journal, and withholds them until
//     each gateway confirms.
//
// # Whose share it is
//
// A gateway has no credential of its own, so shares belong to the tokens that it uses:
//
//   - The gateways' 80 % are divided equally among the tokens that use a gateway or waited for a limit in the last
//     minute. A token gains nothing from more gateways.
//   - A share reserves no more concurrent requests than its tokens' quotas allow, and no perProxyPerMinute outside
//     their namespaces.
//   - A share costs other clients nothing while its gateway is in contact and does not use the site. A token that was
//     alone when its gateway fell silent holds 80 % for the grace period.
//
// A site that was crawled at its limit when an outage began first pauses for one interval of the share: 15 s under
// perMinute: 10 with two gateways, or a minute under perProxyPerMinute. Under maxConcurrent, each gateway that was
// sending to it has one concurrent request.
//
// Shares of a small limit are rounded. Of maxConcurrent: 10, one gateway has 7, and two have 4 and 3; if only the first
// is cut off, the second can use 6. Of perMinute: 2, one gateway has 2, and two have 1 each.
package slots
