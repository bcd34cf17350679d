package cluster

import "time"

// SetClock replaces the clock of the discovery cache.
func (c *Cluster) SetClock(now func() time.Time) { c.discovery.now = now }
