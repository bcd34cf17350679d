// Package hetzner runs proxies as Hetzner Cloud servers. A server's name is unique in its project, which makes a
// repeated create request safe. API calls are scarce, so the provider never uses the SDK's retries or waiters.
//
// # Behaviour
//
// The servers of a provider share one firewall for each port. It is deleted with the last of them, or else by the
// sweep. Fairlead overwrites its rules, so a change of allowedClients reaches running servers within a minute. A proxy
// without a login also has the list in its Squid configuration, and admits an added address only after a replacement.
//
// A server that is powered off is started again. One whose firewall or address was removed is recreated. A held
// address has the label fairlead-held-for. spec.cloudInit must be text of at most 32 KiB. If the result of a create
// request was lost, Fairlead waits about three minutes for the server to appear before it tries another location or
// finishes deleting the Proxy.
//
// The ProviderHealth shows the admitted addresses, the default image and each location's default type and price;
// Hetzner records the image and type of each server. The check detects a read-only token by updating a firewall that
// does not exist. It fails with InvalidCredentials, PermissionDenied, InvalidSettings, RateLimited, Timeout or
// Unreachable.
package hetzner
