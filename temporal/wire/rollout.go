package wire

import "time"

// TurnInput is the input of ActivityTurn, which reports whether the Proxy has a turn: permission to start a
// voluntary replacement within the provider's maxUnavailable.
type TurnInput struct {
	Proxy ProxyRef `json:"proxy"`
	// Provider runs the instance that is to be replaced.
	Provider string `json:"provider"`
	// Sequence is the sequence number of the Proxy's current status. The turn ends when the Proxy has a Ready
	// status with a higher number, which shows that the replacement has finished.
	Sequence int64 `json:"sequence"`
	// Wait makes the activity retry until the turn is granted, instead of returning false.
	Wait bool `json:"wait,omitempty"`
	// WaitingSince allows the result StillWaiting.
	WaitingSince time.Time `json:"waitingSince,omitzero"`
}

// A reason of the Provisioned condition.
const (
	// ReasonReplacementPending means that the instance stays in service until the provider's `maxUnavailable` allows
	// its replacement. Fix the failing replacements, or raise that limit.
	ReasonReplacementPending = "ReplacementPending"
)
