// Package probes groups the packages that the prober shares with the API and the pools. It has no code.
// docs/proxies/health.md describes the feature for users.
//
//	UsageMeter         counts the probes' bytes, and chooses each proxy's Plan
//	  |
//	  v
//	internal/proxies/probe         fetches the probe URLs through the proxy, and judges the responses
//	  |
//	  v
//	worker.Probe -------------------+
//	  | signal                      | while the status lags
//	  v                             v
//	workflows/proxy              probestate
//	  | the Proxy's status          | an annotation, or a pool's Verdicts
//	  v                             |
//	api/server <--------------------+
//
// The right branch needs no workflow, so the API stops leasing a dead proxy even while Temporal is unavailable. When a
// client reports a proxy as unreachable, the API calls probestate.RequestProbe.
//
// # Elsewhere
//
// cmd/app wires the prober, in prober.go.
//
// The other components are in internal/proxies/probe, worker (probe.go, verdicts.go), workflows/proxy and api/server
// (candidate.go, unreachable.go).
package probe
