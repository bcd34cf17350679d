package leasecli

import (
	"time"

	"example.com/fairlead/cmd/cli"
)

// outputURL prints proxy URLs, as accepted by curl -x and HTTP_PROXY.
const outputURL cli.Output = "url"

// list is the API's JSON format for several leases.
type list[T any] struct {
	Leases []T `json:"leases"`
	Count  int `json:"count"`
}

// fromNow formats d as a time from now, such as "in 5s". A negative d, which clock skew can cause, is shown as
// 0s.
func fromNow(d time.Duration) string { return "in " + rounded(d) }

func rounded(d time.Duration) string { return max(0, d).Round(time.Second).String() }
