// Package trafficapi serves the API's routes for traffic and usage. Traffic is the recent statistics in the leader's
// memory. Usage is the daily totals in the lease journal, against which byte limits are measured.
//
// # Limits of the traffic statistics
//
// Each gateway sums its traffic in memory, and sends the sums every two seconds, each with the token of the client
// that caused it. The API accepts them only for proxies that the client leased in the last 10 minutes, unless it is an
// operator. While the API is unavailable the gateway retries, and the traffic then appears at the time of delivery.
// --gateway-statistics=false turns this off.
//
// The API's leader holds the statistics in memory, and other replicas forward to it. A restart of the leader, or a new
// leader, starts from zero; pages and responses say when counting began. Cooldowns are stored, so banned proxies
// remain listed.
//
// The totals are always complete, but a large crawl loses detail. These limits apply to each namespace:
//
//   - a site is summed as Other, or its counts start again from zero: Only the busiest 500 to 1,000 sites are tracked,
//     and a ban or rate limit weighs ten requests. A gateway also sums the hosts beyond 2,000 in two seconds, except
//     those with a ban or rate limit.
//   - a proxy is summed as Other on a site's page: Only 8,000 to 10,000 pairs of a site and a proxy are tracked,
//     failing ones first.
//   - a proxy, pool or client appears only in the totals: There are more than 20,000 proxies, 200 pools or 200
//     clients.
//   - a refusal has no site, or appears only in the totals: Refusals differ in site, pool, client or reason in over
//     1,000 ways, or in 200 ways at one gateway within two seconds. The latest 20 kinds are listed.
//   - a failed request is not listed: A gateway reports 5 failures of one client, host and cause every two seconds,
//     and the API retains the latest 20 and a sample of the day. If hundreds of hosts fail, those that failed longest
//     ago are dropped.
//
// The API retains 20 session moves for each host and namespace, for the latest 250 to 500 hosts. Moves during an API
// outage are not listed. Without --site, the list of failed requests has at most 5 for each host.
package trafficapi
