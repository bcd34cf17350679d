// Package gcp runs proxies as Compute Engine instances. It waits for every insert operation to finish, because
// only then does Compute Engine report stockouts, exhausted quotas and many configuration errors.
//
// Instances carry fairlead-* labels. Static addresses have the description "Reserved by Fairlead cluster ID", by which
// the sweep finds leaked ones. Operations are listed only when the outcome of an insert is unknown, because filtered
// lists have a quota of their own.
//
// The provider's health check tests only compute.instances.list. It fails with InvalidCredentials, APIDisabled,
// PermissionDenied, ProjectNotFound, RateLimited, Timeout or Unreachable.
package gcp
