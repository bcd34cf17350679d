// Package pools turns a list of proxies into a pool. Its package proxylist reads the formats of lists.
// docs/proxies/pools.md describes the feature for users.
//
//	cmd/poolcli --> HTTP API <-- console
//	  |                |
//	  v                |
//	Import <-----------+   checks a list with proxylist, and previews its Members;
//	  |                    ApproveLink signs a download link
//	  v
//	ProxyPool and Secret
//	  |
//	  v
//	workflows/pool         plans and runs steps until no work remains
//	  |
//	  v
//	activities/pool        reads the list with proxylist, and names its Members;
//	  |                    IsLinkApproved verifies a download link
//	  v
//	one Proxy per member
//
// A pool of a provider's instances has no list, and starts at the ProxyPool.
package pools
