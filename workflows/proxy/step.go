package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// StepKind identifies the action of a Step.
type StepKind string

// Step kinds.
const (
	// Park waits for a signal.
	Park StepKind = "Park"
	// Enter adds or renews a ledger entry, in memory only.
	Enter StepKind = "Enter"
	// Forget removes an unused entry from the ledger without calling the provider.
	Forget StepKind = "Forget"
	// Publish writes the status.
	Publish StepKind = "Publish"
	// Prepare runs the provider's slow work before Create, such as an image upload.
	Prepare StepKind = "Prepare"
	// AwaitTurn requests permission to start a voluntary replacement.
	AwaitTurn StepKind = "AwaitTurn"
	// Create creates the instance of an entry that is already published.
	Create StepKind = "Create"
	// Get reads the instance's state once.
	Get StepKind = "Get"
	// Settle waits until the instance is running, stopped or gone.
	Settle StepKind = "Settle"
	// Delete asks the provider to delete the instance.
	Delete StepKind = "Delete"
	// Vanish waits until the provider confirms that the instance is gone.
	Vanish StepKind = "Vanish"
	// Drain waits for the instance's last lease to end, until Until.
	Drain StepKind = "Drain"
	// Rest waits until Until.
	Rest StepKind = "Rest"
	// Count queries the API for the number of ban reports.
	Count StepKind = "Count"
	// Condemn requests a new address by writing Value to the replace annotation.
	Condemn StepKind = "Condemn"
	// Disown removes Fairlead's ownership metadata from an abandoned instance.
	Disown StepKind = "Disown"
	// Release removes the Proxy's finalizer.
	Release StepKind = "Release"
	// End completes the workflow, because the Proxy no longer exists.
	End StepKind = "End"
)

// Step is one action that Next chose, with its arguments.
type Step struct {
	Kind StepKind
	// Entry identifies the instance that the step acts on.
	Entry wire.Entry
	// Until is when Drain, Rest and (if set) Settle end at the latest.
	Until time.Time
	// Deadline means that the action at Until depends on other Proxies, so it needs a new claim.
	Deadline bool
	// Quiet marks the retry of a step that failed or was denied. It retries within one activity, which adds no
	// history events and which a signal can interrupt.
	Quiet bool
	// Value is the replace annotation that Condemn writes.
	Value string
	// Status is the status to publish.
	Status wire.ProxyStatus

	// Movable means that another place can be tried if this one has no capacity.
	Movable bool
	// Retain means that the deleted instance will be recreated in the same place.
	Retain bool
	// Unresponsive means that the deletion counts against the creation budget.
	Unresponsive bool
}
