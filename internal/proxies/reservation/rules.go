package reservation

import (
	"crypto/sha256"
	"encoding/hex"
)

// maxSession is the longest session name that the API accepts, in bytes.
const maxSession = 253

// Rules is an entry of the targets file, as far as a gateway applies it.
type Rules struct {
	// Bans and Budgeted come from the Update's fields of the same names, which older gateways read too.
	Bans     []BanRule `json:"-"`
	Budgeted bool      `json:"-"`
	// Site is the entry's target, which labels the metrics. It is empty for a host without an entry.
	Site string `json:"site,omitempty"`
	// SkipVerify accepts any certificate from an intercepted target.
	SkipVerify bool `json:"skipVerify,omitempty"`
	// Tunnel leaves the target's tunnels opaque, even for a client with the intercept option.
	Tunnel bool `json:"tunnel,omitempty"`
	// RequireIntercept refuses opaque tunnels, whose requests no limit can count.
	RequireIntercept bool `json:"requireIntercept,omitempty"`
	// Concurrent means that the target limits its concurrent requests, so an idle tunnel can hold up another.
	Concurrent bool `json:"concurrent,omitempty"`
	// NoSlowDown disables slowdowns. PauseSite starts one at the first Retry-After.
	NoSlowDown bool `json:"noSlowDown,omitempty"`
	PauseSite  bool `json:"pauseSite,omitempty"`
	// Plain selects plain mode for every request.
	Plain bool `json:"plain,omitempty"`
	// NoReplay forbids controls, and duplicates of a running request. Replay allows duplicates of any repeatable request.
	// Both are false if the entry does not set replay.
	NoReplay bool `json:"noReplay,omitempty"`
	Replay   bool `json:"replay,omitempty"`
	// Pool, if set, replaces the pool option of a client's user name, and has the same syntax.
	Pool string `json:"pool,omitempty"`
	// Block refuses every request and tunnel.
	Block bool `json:"block,omitempty"`
	// RequestsPerTunnel, if above 0, is the number of requests after which an opaque tunnel is closed.
	RequestsPerTunnel int `json:"requestsPerTunnel,omitempty"`
}

// AllRules returns the rules of a snapshot by target pattern.
func (u Update) AllRules() map[string]Rules {
	all := map[string]Rules{}
	for target, rules := range u.Rules {
		all[target] = rules
	}
	for target, bans := range u.Bans {
		rules := all[target]
		rules.Bans = bans
		all[target] = rules
	}
	for _, target := range u.Budgeted {
		rules := all[target]
		rules.Budgeted = true
		all[target] = rules
	}
	return all
}

// SessionInPool returns the name under which a gateway binds a session for the targets whose Rules.Pool is pool. The
// session thus has an address there, and keeps its own for other hosts. It returns "" for no session.
func SessionInPool(session, pool string) string {
	if session == "" {
		return ""
	}
	name := session + "@" + pool
	if len(name) > maxSession {
		sum := sha256.Sum256([]byte(name))
		return hex.EncodeToString(sum[:])
	}
	return name
}
