package proxy

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// StepKind is what to do next.
type StepKind string

// The steps.
const (
	// Park: nothing, until a signal comes.
	Park StepKind = "Park"
	// Enter a new or renewed entry into the ledger, in memory.
	Enter StepKind = "Enter"
	// Forget removes an unused entry from the ledger without calling the provider.
	Forget StepKind = "Forget"
	// Publish the status.
	Publish StepKind = "Publish"
	// Prepare runs the provider's slow work before Create, such as an image upload.
	Prepare StepKind = "Prepare"
	// AwaitTurn requests permission to start a voluntary replacement.
	AwaitTurn StepKind = "AwaitTurn"
	// Create the instance of Record, whose entry is published.
	Create StepKind = "Create"
	// Get looks at the instance once.
	Get StepKind = "Get"
	// Settle waits until the instance is up, or down, or gone.
	Settle StepKind = "Settle"
	// Delete asks the provider to delete the instance.
	Delete StepKind = "Delete"
	// Vanish waits until the provider confirms that the instance is gone.
	Vanish StepKind = "Vanish"
	// Drain waits until the last lease of the instance ended, or Until.
	Drain StepKind = "Drain"
	// Rest does nothing until Until.
	Rest StepKind = "Rest"
	// Count asks the api how often the address was banned.
	Count StepKind = "Count"
	// Condemn writes on the object that the address was banned, as Value says.
	Condemn StepKind = "Condemn"
	// Disown takes our marks off an instance that is abandoned.
	Disown StepKind = "Disown"
	// Release takes the finalizer off the object.
	Release StepKind = "Release"
	// End the workflow: there is nothing left to keep.
	End StepKind = "End"
)

// Step is the next thing to do.
type Step struct {
	Kind StepKind
	// Entry that the steps on an instance are about.
	Entry wire.Entry
	// Until is when Drain, Rest and (if set) Settle end at the latest.
	Until time.Time
	// Deadline: what happens at Until depends on other Proxies, so it needs a new claim.
	Deadline bool
	// Quiet steps were refused before: they wait out the trouble in one activity
	// that a signal may pre-empt.
	Quiet bool
	// Value of the replace annotation to write.
	Value string
	// Status to publish.
	Status wire.ProxyStatus

	// Movable: another place can be tried if this one has no capacity.
	Movable bool
	// Retain: the deleted instance will be recreated in the same place.
	Retain bool
	// Unresponsive: the deletion counts against the creation budget.
	Unresponsive bool
}
