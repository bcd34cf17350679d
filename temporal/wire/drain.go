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

// EndedLeases is the result of ActivityEndedLeases, whose input is a ProxyRef.
type EndedLeases struct {
	// Count is the number of leases that the Proxy's deletion has ended. It is valid only if Known is true.
	Count int  `json:"count"`
	Known bool `json:"known"`
}
