package lease

import "slices"

func (c *checker) cooldowns() {
	cooling, ends, known := map[string]int{}, map[string]int{}, map[string]int{}
	for uid, p := range c.fleet.proxies {
		for name, cd := range p.cooldowns {
			known[name]++
			what := "cooldown " + cooldownKey(uid, name)
			if cd.proxy != p || cd.target != name {
				c.errorf("%s belongs elsewhere", what)
			}
			reserved := slices.ContainsFunc(p.reserved, func(w *waiter) bool { return w.req.Target == name })
			want := cd.until > c.now || cd.trial != "" || cd.strikes > 0 && reserved
			c.equal(what+" blocking", want, cd.blocking)
			if cd.blocking && p.available() {
				cooling[name]++
			}
			c.end(what, cd)
			if cd.indexedUntil > 0 {
				ends[name]++
			}
			c.trial(what, p, cd)
		}
	}
	c.addresses()
	for name, t := range c.targets {
		c.equal("proxies in cooldown for "+name, cooling[name], len(t.cooling))
		c.equal("ends of "+name, ends[name], t.deadlines.Len())
		if known[name] == 0 {
			c.errorf("target %q is unused but not deleted", name)
		}
	}
	for name, n := range ends {
		if c.targets[name] == nil {
			c.errorf("target %q is deleted but has %d cooldowns", name, n)
		}
	}
}

func (c *checker) end(what string, cd *cooldown) {
	if cd.until <= c.now {
		c.equal(what+" has an end", instant(0), cd.indexedUntil)
		c.wantAlarm(what, &cd.alarm, cd.until+strikeRetention)
		if cd.strikes == 0 {
			c.errorf("%s has elapsed but is not deleted", what)
		}
		return
	}
	c.equal(what+" ends", cd.until, cd.indexedUntil)
	c.wantAlarm(what, &cd.alarm, cd.until)
	if got, ok := c.targets[cd.target].deadlines.Get(cd); !ok || got != cd {
		c.errorf("%s is not among the ends of its target", what)
	}
}

// trial checks that a ban has at most one trial lease.
func (c *checker) trial(what string, p *proxy, cd *cooldown) {
	if r := c.Engine.leases[cd.trial]; cd.trial != "" && (r == nil || !has(p.leases, r) || !r.trial || r.target != cd.target) {
		c.errorf("%s has an invalid trial lease %s", what, cd.trial)
	}
	var since []string
	for r := range p.leases {
		// A trial lease can outlast its proxy's exit address, and that address's ban.
		trial := r.trial && r.granted > cd.since && (r.id == cd.trial || !c.hasExits())
		// A proxy can inherit a ban that has already elapsed, after it was leased at another address.
		afterBan := r.granted >= cd.until && !cd.inherited
		if r.target == cd.target && cd.strikes > 0 && (afterBan || trial) {
			since = append(since, r.id)
		}
	}
	if len(since) > 1 || len(since) == 1 && since[0] != cd.trial {
		c.errorf("%s has the trial leases %v, want only %q", what, since, cd.trial)
	}
}

// addresses checks the indexes of Engine.exits, and that no leasable proxy escapes a ban of its address.
func (c *checker) addresses() {
	records := 0
	for address, byTarget := range c.exits.records {
		for target, r := range byTarget {
			records++
			for p := range c.exits.users[address] {
				if cd := p.cooldowns[target]; r.strikes > 0 && p.Healthy && (cd == nil || cd.strikes < r.strikes) {
					c.errorf("%s has the address %s, but not its ban for %q", p.UID, address, target)
				}
			}
		}
	}
	c.equal("records by expiry", records, c.exits.byExpiry.Len())
	for address, users := range c.exits.users {
		for p := range users {
			if p.address != address || c.fleet.proxies[p.UID] != p {
				c.errorf("%s is still listed at the address %s", p.UID, address)
			}
		}
	}
}

func (c *checker) hasExits() bool {
	for _, r := range c.exits.byExpiry.Items() {
		if r.address != r.source {
			return true
		}
	}
	return false
}
