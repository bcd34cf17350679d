// Package gateway is a forward proxy in front of leased proxies. It serves HTTP, CONNECT and SOCKS5 on one port,
// leases the proxies from the HTTP API with each client's own token, and stores nothing.
//
// The lease engine therefore enforces capacity and quotas across all gateway replicas. Start at peer.go, and follow
// the steps of one request.
//
// # One request
//
//   - Accept: One goroutine serves each connection. Its first byte selects HTTP or SOCKS5, and the login gives the
//     token, selector and session. See peer.go, socks.go, login.go.
//   - Dispatch: A CONNECT becomes an opaque tunnel, or is intercepted and then served as separate requests. See
//     connect.go, intercept.go, forward.go.
//   - Decide: retry.Next returns each step from the request and its attempts so far, and run carries it out. See retry,
//     run.go.
//   - Get a slot: An attempt gets one on a proxy that the step allows. See failover.go, slots/get.go.
//   - Connect: One loop waits for the connections and responses of all attempts, and reports one that is overdue. A
//     tunnel's request is its ClientHello. See await.go, hedge.go, hello.go.
//   - Send: The request uses a pooled or new connection. http1 replaces net/http, which would reorder and respell
//     headers. See send.go, upstream, http1.
//   - Judge: Each attempt ends in a retry.Result, such as served, refused or dropped. See judge.go, bans.go,
//     redirects.go, refused.go, blame.go.
//   - Finish: The body streams to the client, the bytes are counted, and the slot returns to the broker with the
//     request's result. See respond.go, record.go, slots/result.go.
//   - Relay: In an opaque tunnel, requests are recognized from TLS records, and each waits for its turn. See relay.go,
//     activity.go, requests.go, ending.go.
//
// # Refusals
//
// One controller answers every refusal. turn.go gets an attempt's turn and slot, and refused.go records the
// verdict for retry.Next. A request in plain mode bypasses it; see plain.go.
//
// These groups of files in internal/proxies/pacing decide:
//
//   - hold: how long a refusal may be withheld from the client, and what the client's timeout is. See hold_decide.go.
//     It also lets untried requests test a wait that their client cannot sit out. See hold_trial.go.
//   - classify: whether a refusal concerns its page, its address or the site, and the request's next step. See
//     classify_inquiry.go.
//   - pace: when a lane of requests may send, and the limit that its pauses have measured. See pace_controller.go.
//   - wait: which waiting request gets the next turn, and on which proxy. See wait_pacer.go.
//
// The broker chooses the proxy for a calm host, which has no lanes (wait_calm.go). At a host that refuses requests, the
// pacer chooses, and the broker only supplies the slot. The pacer's chooser and queue are not part of the broker, because
// the API runs them too.
//
// hold, classify, pace and the queue of wait have no I/O, lock or clock. Each gateway has a pacing.Pacer. Gateways that
// learned a limit separately would each take the other's requests for a lower limit, so they hand a limited host to
// the API's pacer, through /v1/gateway/pace/* (api/server). The engine's slowdown.go makes direct
// leases follow a pool's announced pause or learned rate.
//
// Judge a change with the generated crawls of docs/benchmarks.md#generated-crawls, on seeds that you have not looked
// at. -seed N -crawls 1 -trace prints one crawl as the site sees it.
//
// # Timing of attempts
//
// Connecting, an intercepted TLS handshake and a tunnel's first byte get 3 s before a parallel attempt starts
// (hedge.go), and each attempt to connect gets 20 s. A repeatable request without a response gets further attempts
// after 3, 9 and 21 s. For a slow site, the 3 s grow to twice its slowest response of the last 10 minutes, up to 15 s.
// That requires MayDuplicate. Any other request stays on its proxy, which new requests then avoid (slots/hung.go).
// An error response does not end the request while another attempt is running.
//
// A tunnel stays on its proxy, so the choice matters more. If a proxy needs 250 ms and three typical requests' time
// just to connect, the gateway also tries another, and uses the first to respond. It does not for a session, an
// ordered list of pools, a rotating proxy or a site with a limit.
//
// # Ending a tunnel
//
// The gateway cannot read a tunnel's response, and takes it for complete when the site has been silent for 250 ms, or
// for 2 s in a drain (ending.go). It waits three times the longest pause that it has seen within the tunnel's
// responses, and at least 1 s on HTTP/2 or if under 2 KiB have arrived. It then delivers the end of the response
// together with the close, so that the client reconnects before its next request. A draining proxy's tunnel is ended
// in this way only from its third request on.
//
// # Change the gateway
//
//   - Return every slot with Broker.Put, or with Hold.Release once a tunnel has it. The broker renews a leaked slot,
//     which then holds capacity.
//   - One mutex guards the broker. Do not call the API or block while holding it.
//   - Let an order finish even if its request has ended. The API may already have granted a lease, which the broker
//     could then not release.
//   - The broker's copy of the fleet is only a hint for ordering slots; the engine decides. A new reason to withhold a
//     proxy must also enter the feed, or the gateway continues to reuse its slots there.
//   - Decide whether and where a request is sent again only in package retry. Record a new fact in retry.Request or
//     retry.Attempt.
//   - Report a proxy only with evidence. Attempts.Blame names the suspects once another proxy has served the same request.
package gateway
