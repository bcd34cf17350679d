package reservation

import "time"

// Pace is the state of a target that refused several addresses.
type Pace string

// The paces.
const (
	FullSpeed Pace = ""
	// Refusing means that only an occasional request is sent, to test whether the target still refuses.
	Refusing Pace = "refusing"
	// Recovering means that the target accepts requests again, and that their rate is being raised.
	Recovering Pace = "recovering"
)

// TargetPace is the pace of requests to one host, through the proxies of one namespace.
type TargetPace struct {
	Host      string `json:"host"`
	Namespace string `json:"namespace"`
	Pace      Pace   `json:"pace,omitempty"`
	// PerMinute is the rate at which a recovery began, or 0.
	PerMinute float64 `json:"perMinute,omitempty"`
}

// FoundPace is a pace that a gateway follows by itself. Next is the time until a refusing site is tested again.
// FullSpeed ends a pause.
type FoundPace struct {
	TargetPace

	// Pool is the attribute "pool" of the proxies that the pace applies to. AllPools extends it to the others, because
	// the site's settings say that its waits concern all addresses.
	Pool     string
	AllPools bool
	// Asked is the rest of the wait that the site has asked for, if it is known.
	Asked time.Duration
	Next  time.Duration
}

// Slowdown is a pace with its current rate, and the earliest time of the next request.
type Slowdown struct {
	Pace      Pace
	PerMinute float64
	Next      time.Time
}
