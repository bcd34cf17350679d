package wire

import "time"

// DrainInput is the input of ActivityDrained.
type DrainInput struct {
	Proxy ProxyRef `json:"proxy"`
	// Incarnation identifies the instance whose leases must end.
	Incarnation int64 `json:"incarnation"`
	// WaitingSince allows the result StillWaiting.
	WaitingSince time.Time `json:"waitingSince,omitzero"`
}
