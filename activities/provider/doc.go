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
//   - Call Overdue(ctx) immediately before you create a resource. A create that lands after its deadline can
//     leak an instance.
//   - The proxy must listen on the spec's port and require req.Credentials. For a VM, squid.UserData in
//     activities/provider/squid generates such user data and refuses an open proxy on a public address. It returns custom
//     user data unchecked.
//   - A ReportProgress during Create becomes an Event, which suits a choice such as the price.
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
//
// # Writing a provider
//
// Create activities/provider/NAME. hetzner is a good model for a cloud, and gcp for one with long-running
// operations. Clouds share the helpers in package cloud.
//
// Implement Provider in provider.go, by the contract above. A provider makes single, idempotent calls. The Proxy's
// workflow does the retrying, replacing and draining, so a provider imports nothing from Temporal.
//
// Then implement the optional interfaces that apply, in optional.go. They cover slow
// creates, static addresses, and backends that list instances late or reclaim them. Every built-in type implements
// FieldUser, and returns providertype.UsedFields[Field](Type).
//
// # Registering a provider
//
//  1. Export a Type constant and a function that returns a Builder. The builder reads its block of the
//     providers file, which is named after Type, with DecodeSettings. It returns a pointer, and must not
//     contact the backend.
//  2. Add it to CloudBuilders in cmd/app, and its type to deploy/charts/fairlead/values.schema.json.
//     CloudBuilders supplies the cluster ID, and is also called with an empty one.
//  3. Append its description to All in internal/proxies/providertype.
//  4. If it calls Kubernetes, add +kubebuilder:rbac markers, run make generate, and add the same rules to
//     deploy/charts/fairlead/files/rbac.yaml.
//  5. To support fairlead provider add, add the type and its fields to ProviderSpec in api/client and openapi.yaml, to
//     manager_entry.go, to the command in cmd/configure_provider.go, and to the console's forms
//     in api/server/console/forms.go.
//  6. Write a guide with its permissions, and add its settings struct to cmd/tools/docgen/sections.go.
//
// If its settings differ per Proxy, add a block to ProxySpec and ProxyTemplateSpec in api/crawl/v1alpha1 with
// omitempty, to the validation rules that name kvm, and to its description, as ec2 does. Editing the block replaces the
// instance, except for the fields that clearPlace unsets. An unset block is not hashed. Then run make generate.
//
// # Testing a provider
//
// providertest.Run tests concurrent, late and interrupted creates, deletion, ownership and incomplete lists. Give it a
// real backend on loopback, or a strict emulator. activities/provider/kubernetes/contract_test.go is a complete
// example. Eight concurrent Create calls must all succeed, without ErrBusy.
//
//	make test STAGES=test PKG=provider/NAME
//
// Put a fake of the cloud in deploy/local/fakes, and add it to cloudKinds in bench/chaos/cloud.go for a chaos run.
//
// To try the provider, run make dev and add it to .fairlead/providers.yaml.
package provider
