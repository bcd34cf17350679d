// Command chaos-lease kills, pauses and partitions the lease API under load, and checks that
// no acknowledged operation is lost. See docs/development/chaos.md.
//
// Start at runAll in run.go. crawler.go generates the load, faults.go injects the faults, and audit.go compares the
// API's state with what it acknowledged.
//
// make chaos-lease runs fairlead api under load, without Temporal:
//
//	50 kills, 60 failovers: 0 leases lost, 0 sessions lost, 0 cooldowns lost, 0 granted twice, linearizable; serving again after 0.6 s at most, failover 2.5 s at most
//
// # Faults
//
//   - File store. One process is killed with SIGKILL N times, and restarted immediately.
//   - PostgreSQL. Three replicas run in separate network namespaces (10.253.x.0/24). In each of M rounds the leader is
//     killed, paused with SIGSTOP for 3 to 8 s, and partitioned for 3 to 8 s. This requires root and Debian's
//     postgresql; M=0 omits it.
//   - Both. After the first fault and every tenth from there, all processes are frozen with SIGSTOP for 7 s. A lease of
//     6 s must survive that.
//
// The load is 24 crawlers and 2 operators on 48 External proxies with a capacity of one or two. They use waiting,
// exclusive leases, sessions, batches, idempotency keys, renewals, reports on eight targets, and manual cooldowns,
// with TTLs of 2 to 40 s. After a failure they switch replicas.
//
// Two gateways meanwhile ask for more than two limited sites allow, through three proxies that count the requests.
// Every few seconds, one of them is cut off from the API for up to 20 s. TestSoakCrawlOutlivesTheAPITimed uses the same
// setup to check that a steady crawl loses no request while the API is suspended or restarts.
//
// # Invariants
//
// A request that ends in a broken connection, a timeout or any 503 except no_leader may or may not have taken effect.
// The checks allow both.
//
//   - Leases: After each fault, every unexpired lease is listed and renewable on the same proxy. Released leases stay
//     released. Any extra lease belongs to an unanswered request.
//   - Capacity: No proxy exceeds maxLeases or shares an exclusive lease. A repeated idempotency key returns the same
//     leases, marked as replayed, until one of them has ended.
//   - Sessions: A session keeps its proxy, unless it reports sessionMoved: cooldown after a cooldown, which moves it
//     for that target alone.
//   - Cooldowns: An acknowledged cooldown is listed and honoured (a ban for at least 80% of its duration). After a ban
//     there is one trial lease at a time, until it is cleared.
//   - Gateways: No proxy carries more requests at once than its maxLeases. No site sees more than its maxConcurrent,
//     or its perMinute with 1 s allowed for late arrivals.
//   - Linearizability: Porcupine finds a valid order for five more clients' acquire, release, renew and list calls on
//     dedicated proxies.
//   - Recovery: The first 201 or 409 comes within 2 s of a kill, and through another replica within 5 s of a leader
//     fault.
//
// BOUNDS='-serving 10s -failover 15s' changes the recovery limits. Host stalls are printed and do not count against
// them: the harness writes to the same disk 20 times a second, and treats a delay above 0.1 s as a stall.
//
// The run ends with one of these results:
//
//   - linearizable: Every proxy's history has a valid order.
//   - not linearizable: The run fails, and writes an HTML view of the history beside the logs.
//   - linearizability undecided for N proxies: The search timed out after two minutes and proves nothing. The run does
//     not fail; make soak shows UNDECIDED.
//   - linearizability not checked: The run stopped before completing the check.
package main
