// Package client is the Go client of the Fairlead HTTP API. It acquires, renews and releases proxy leases, and
// sends requests through leased proxies. It also manages pools and add-ons, and reads traffic statistics and
// the activity timeline. It depends only on the standard library.
//
// Start at [New], and then at [Client.Acquire], which returns a [Lease] that renews itself. [Lease.Transport] sends
// requests through its proxy. Every call goes through call.go, which retries while the API is unavailable.
//
// Later releases stay compatible with [New], the calls that acquire, renew, report and release leases, their types and
// errors, and package clienttest. The other calls serve the fairlead command, and may change in any release.
package client
