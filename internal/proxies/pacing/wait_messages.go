package pacing

import (
	"time"
)

// LongestWait bounds one call of Pacer.Wait. A request that waits longer calls again, with its current candidates.
const LongestWait = time.Second

// TurnRequest asks for a turn on one of several proxies.
type TurnRequest struct {
	Host       string      `json:"host"`
	Candidates []Candidate `json:"candidates"`
	// Client is the name of the token. Tokens take turns, so none gains from more connections.
	Client string `json:"-"`
	// Run identifies a run of `fairlead connect`. The runs of one token take turns too.
	Run string `json:"run,omitempty"`
	// Group, if set, is the same for all requests that may use the same proxies.
	Group string `json:"group,omitempty"`
	// NoSlowDown and PauseSite are the host's settings.
	NoSlowDown bool `json:"noSlowDown,omitempty"`
	PauseSite  bool `json:"pauseSite,omitempty"`
	// Sections are those that the request belongs to.
	Sections Sections `json:"sections"`
	// Control skips the back-off, for a request that tests its only candidate.
	Control bool `json:"control,omitempty"`
	// Overflow allows a later rank although an earlier one is merely busy.
	Overflow bool `json:"overflow,omitempty"`
	// Refusals counts the refused attempts, and RefusedBy is the proxy of the latest.
	Refusals  int    `json:"refusals,omitempty"`
	RefusedBy string `json:"refusedBy,omitempty"`
	// Waited is the request's age, which gives its place in the queue. Timeout is how long this call may wait.
	Waited  time.Duration `json:"waited,omitempty"`
	Timeout time.Duration `json:"timeout,omitempty"`
}

// Sections holds the hashes of some parts of a host, such as a directory. 0 is none.
type Sections [5]uint32

// The indexes of Sections. The path has three levels.
const (
	SectionKey    = 0
	SectionPath   = 1
	SectionCookie = 4
)

// Candidate is a proxy that a request may use.
type Candidate struct {
	Pool

	// Proxy is the UID. Its Address changes when the instance is replaced.
	Proxy   string `json:"proxy"`
	Address string `json:"address"`
	// Capacity is how many requests the proxy carries at once, and Slowness how many times as long as others it takes.
	Capacity int     `json:"capacity"`
	Slowness float64 `json:"slowness,omitempty"`
	// A candidate is used only while the site refuses all those of a lower rank.
	Rank int `json:"rank,omitempty"`
	// Banned means that the proxy is in a ban's cooldown. It gets a turn only if this pacer has found that ban.
	Banned bool `json:"banned,omitempty"`
	// Served means that another pacer has seen the site serve the proxy.
	Served bool `json:"served,omitempty"`
}

// Pool identifies the proxies that are paced together. A site may refuse a data center, and serve a vendor.
type Pool struct {
	Namespace string `json:"namespace"`
	Name      string `json:"pool,omitempty"`
	Rotating  bool   `json:"rotating,omitempty"`
}

// TurnResult is the answer to a TurnRequest.
type TurnResult struct {
	// Proxy is the UID of the candidate that got the turn. If none did, Due is the time until the next turn, or 0 if no
	// candidate is usable.
	Proxy string        `json:"proxy,omitempty"`
	Due   time.Duration `json:"due,omitempty"`
	// Outcast is true if the site has only ever refused that proxy, and has served another candidate.
	Outcast bool `json:"outcast,omitempty"`
	// ID names a turn at the API.
	ID string `json:"id,omitempty"`
}

// Observation ends a turn at the API.
type Observation struct {
	Attempt

	ID string `json:"id"`
}

// ObservationReply is the answer to an Observation.
type ObservationReply struct {
	Verdict

	// Limited is true if the site has shown a limit, or refuses the turn's proxy.
	Limited bool `json:"limited,omitempty"`
}

// HostFinding says what limits the crawl of a host through one pool.
type HostFinding struct {
	Pool
	Finding
	Subject

	Host string `json:"host"`
}

// Findings is the message with which a gateway publishes them.
type Findings struct {
	Findings []HostFinding `json:"findings"`
}

func (r TurnRequest) policy() Policy {
	return Policy{NoSlowDown: r.NoSlowDown, PauseSite: r.PauseSite}
}
