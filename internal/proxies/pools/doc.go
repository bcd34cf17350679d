// Package pools groups the packages that turn a list of proxies into a pool. It has no code.
// docs/proxies/pools.md describes the feature for users.
//
//	poolcli --> HTTP API <-- console
//	  |            |
//	  v            |
//	poolimport <---+       checks a list with proxylist, and previews its members with poolmembers;
//	  |                    listlink signs a download link
//	  v
//	ProxyPool and Secret
//	  |
//	  v
//	workflows/pool         plans and runs steps until no work remains
//	  |
//	  v
//	activities/pool        reads the list with proxylist, and names its members with poolmembers;
//	  |                    listlink verifies a download link
//	  v
//	one Proxy per member
//
// A pool of a provider's instances has no list, and starts at the ProxyPool. Package billing times their deletion.
//
// # Elsewhere
//
// api/server/internal/poolapi has the routes, and api/server replaces members that a site refuses.
//
// The other components are workflows/pool, activities/pool, the ProxyPool type in api/crawl/v1alpha1, and
// starter, which signals the workflow.
package pools
