package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// StepKind identifies the action of a Step.
type StepKind string

// Step kinds. Their strings can enter User Metadata and the keys of messages, so they do not follow the Go names.
const (
	// AwaitSignal waits for a signal.
	AwaitSignal StepKind = "Park"
	// AddEntry adds or renews an entry in State.Ledger, the list of instances that exist or may exist. It runs no
	// activity.
	AddEntry StepKind = "Enter"
	// RemoveEntry removes a ledger entry for which no instance was ever created. It does not call the provider.
	RemoveEntry StepKind = "Forget"
	// Publish writes the status.
	Publish StepKind = "Publish"
	// Prepare runs the provider's slow work before Create, such as an image upload.
	Prepare StepKind = "Prepare"
	// AwaitTurn requests permission to start replacing an instance that is still in service. The provider's
	// maxUnavailable limits how many such replacements run at once.
	AwaitTurn StepKind = "AwaitTurn"
	// Create creates the instance of a ledger entry. The entry must already have been written to the status.
	Create StepKind = "Create"
	// Get reads the instance's state once.
	Get StepKind = "Get"
	// AwaitInstance waits until the instance is neither Provisioning nor Unknown, or until Step.Until if that is set. After
	// an interval (see waitInput), it also returns if the provider has a new message, so that the status can show the message.
	AwaitInstance StepKind = "Settle"
	// AwaitProbe is AwaitSignal in an operation that waits for the verdict on its new instance. Next never returns it.
	AwaitProbe StepKind = "AwaitProbe"
	// Delete asks the provider to delete the instance.
	Delete StepKind = "Delete"
	// AwaitDeletion waits until the provider confirms that the instance is gone. It gives up after an interval, so that
	// the workflow can repeat the Delete.
	AwaitDeletion StepKind = "Vanish"
	// Drain waits for the instance's last lease to end, at most until Step.Until.
	Drain StepKind = "Drain"
	// AwaitTime waits until Step.Until or the next relevant signal.
	AwaitTime StepKind = "Rest"
	// Count queries the API for the number of ban reports.
	Count StepKind = "Count"
	// RequestReplacement requests the replacement of an instance whose address is banned. It writes Step.Value to the replace
	// annotation.
	RequestReplacement StepKind = "Condemn"
	// Disown removes Fairlead's ownership metadata from an instance that is retained after its Proxy is deleted.
	Disown StepKind = "Disown"
	// RemoveFinalizer removes the Proxy's finalizer.
	RemoveFinalizer StepKind = "Release"
	// End completes the workflow, because the Proxy no longer exists.
	End StepKind = "End"
)

// Step is one action that Next chose, with its arguments.
type Step struct {
	Kind StepKind
	// Entry identifies the instance that the step acts on.
	Entry wire.Entry
	// Until is when Drain, AwaitTime and (if set) AwaitInstance end at the latest.
	Until time.Time
	// Deadline is true if Until is the instance's deadline to respond or get an address. After the deadline, the
	// workflow reads a fresh wire.Claim before it decides whether to replace the instance. That decision depends on
	// the current health of the Proxy's pool (see replacementFutile).
	Deadline bool
	// Quiet makes the step keep retrying within one activity, so that the retries add no history events. It is set
	// once the status shows why the step is stuck: a provider error, or a denied AwaitTurn. A signal can interrupt
	// any Quiet step except Disown.
	Quiet bool
	// Value is the replace annotation that RequestReplacement writes.
	Value string
	// Status is the status to publish.
	Status wire.ProxyStatus

	// Movable means that another place (zone or host) can be tried if this one has no capacity.
	Movable bool
	// Retain makes Delete keep resources such as a static address, because the instance will be recreated in
	// the same place.
	Retain bool
	// Unresponsive means that the instance is deleted for being unresponsive. Such a deletion counts as a lost
	// instance, and too many losses delay the creation of the next instance (see maxRecreations).
	Unresponsive bool
}
