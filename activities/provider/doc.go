// Package provider defines the contract between Fairlead and the backends that run
// proxies: the Provider interface and its optional extensions, error classes, instance
// names and hashes, and the providers file. It does not depend on Temporal.
//
// # The contract
//
// Start at Provider in provider.go. Prepare returns quickly once its work is done, because retries also call it within
// the deadline of Create. Get returns ErrNotFound after Disown. Check returns at least one target, each with a Name
// and a Reason. The deadline is two hours for Prepare, about a minute for Create, Delete and List, and 15 s for Get,
// Disown and Check.
//
// For each State, Fairlead does the following:
//
//   - Provisioning, Unknown: polls the instance.
//   - Running: probes it. Also return ProviderID, Host, Port and CreatedAt; ExitIP behind NAT.
//   - Halted: starts it with Create.
//   - Stopped: deletes and recreates it; Create must not start it. Also return a Message, and no Host.
//
// Without CreatedAt, the sweep neither deletes an orphan nor enforces maxAge.
//
//   - Store Owner, Incarnation and Hash on the instance, as labels or metadata, and return them. A restarted worker
//     has no other record.
//   - Leave alone any instance of another cluster ID, and anything that Fairlead did not create. If an unrelated
//     resource has the instance's name, Get returns ErrNotFound and Create returns ErrPermanent. Delete of another
//     cluster's instance succeeds and changes nothing.
//   - Create, Get and Delete return ErrPermanent for an invalid name or place, such as an empty name or ../escape.
//   - Call provider.Overdue(ctx) immediately before you create a resource. A create that lands after its deadline can
//     leak an instance.
//   - The proxy must listen on the spec's port and require req.Credentials. For a VM, squid.UserData in
//     internal/proxies/squid generates such user data and refuses an open proxy on a public address. It returns custom
//     user data unchecked.
//   - A provider.ReportProgress during Create becomes an Event, which suits a choice such as the price.
//   - Errors reach the status and Events, so they must not contain user data or credentials.
//
// # Errors
//
// Wrap one of these classes with %w, in the case given. An error without a class is transient.
//
//   - ErrNotFound: the backend confirms that the instance does not exist; never when it is unreachable. Fairlead then
//     treats the instance as gone.
//   - ErrTransient: a retry may succeed. Fairlead then retries with backoff.
//   - ErrBusy: an operation is still running, or a local queue is full. Fairlead then retries after 2 s.
//   - ErrQuotaExceeded: the place has no quota or capacity. Fairlead then tries the next place, and this one again
//     after 5 minutes.
//   - ErrNoCapacity: the same, but a higher quota would not help. Fairlead then does the same, with the reason
//     NoCapacity.
//   - ErrPermanent: the spec, a Secret or the settings must change. Fairlead then sets the phase Failed.
//
// If a create operation has finished with an error, also wrap ErrInsertFailed. The next Create then has a higher
// InsertNumber, for a new idempotency key.
package provider
