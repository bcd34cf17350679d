//go:build verify

package postgres

import "time"

// Connect opens a session with a Place's own settings.
var Connect = (*Place).connect

// NewIn returns a Place whose tables are in the given schema.
func NewIn(schema string, o Options) (*Place, error) {
	o.schema = schema
	return New(o)
}

// NewFor returns a Place with a leader lease of timeToLive.
func NewFor(timeToLive time.Duration, o Options) (*Place, error) {
	o.LeaderLease = timeToLive
	return New(o)
}
