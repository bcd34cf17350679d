package lease

// Cause is the reason for which a cooldown started.
type Cause string

// The causes of a cooldown: the two results of a report, and StartCooldown.
const (
	CauseBanned      Cause = "banned"
	CauseRateLimited Cause = "rate_limited"
	CauseOperator    Cause = "operator"
)

type startedCooldown struct {
	target string
	cause  Cause
}

// noteCooldown makes finish call Options.CooldownStarted, unless p is already cooling down for the target. A new ban
// counts even then. Call it before setting the deadline.
func (e *Engine) noteCooldown(p *proxy, target string, cause Cause) {
	c := p.cooldowns[target]
	extends := cause != CauseBanned && c != nil && c.indexedUntil > 0

	if e.CooldownStarted != nil && !extends {
		e.newCooldowns = append(e.newCooldowns, startedCooldown{target: target, cause: cause})
	}
}
