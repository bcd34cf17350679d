package lease

import (
	"context"
	"strings"
	"time"
)

// AddressBan is the latest ban of one exit address by one target.
type AddressBan struct {
	// ExitIP is empty if it was unknown. The ban then applies only to a proxy with the same name and Endpoint.
	ExitIP string
	Target string
	// Proxy (namespace/name) and Endpoint (scheme://host:port) describe the proxy on which the ban was reported.
	Proxy    string
	Endpoint string
	BannedAt time.Time
	// Until is the end of the cooldown.
	Until time.Time
	// Strikes counts consecutive bans. It is 0 once the ban is lifted.
	Strikes int
	// AllNamespaces is true if a provider assigned ExitIP. Otherwise the ban applies only in the namespace of Proxy.
	AllNamespaces bool
}

// AddressBans returns the bans of the last 7 days, oldest first, whether or not a proxy still has the address.
func (e *Engine) AddressBans(_ context.Context) ([]AddressBan, error) {
	now, err := e.lock()
	if err != nil {
		return nil, err
	}
	e.expireExits(now)
	records, begin := e.exits.byExpiry.Items(), e.wallTime(0)
	if err := e.finish(); err != nil {
		return nil, err
	}
	var bans []AddressBan
	for _, r := range records {
		if r.bannedAt.IsZero() || r.target == AllTargets {
			continue
		}
		b := AddressBan{Target: r.target, BannedAt: r.bannedAt.UTC(), Until: begin.Add(r.until).UTC(), Strikes: r.strikes}
		b.Proxy, b.Endpoint, _ = strings.Cut(r.source, " ")
		if r.address != r.source {
			b.ExitIP = unscoped(r.address)
			b.AllNamespaces = b.ExitIP == r.address
		}
		bans = append(bans, b)
	}
	return bans, nil
}

// ImportAddressBans stores the result of AddressBans, and applies it to the proxies that have those addresses. It
// skips a ban that has expired or is already known, so a ban that was lifted in this engine stays lifted.
func (e *Engine) ImportAddressBans(_ context.Context, bans []AddressBan) error {
	now, err := e.lock()
	if err != nil {
		return err
	}
	wall := e.Clock.Now()
	for _, b := range bans {
		source := b.Proxy + " " + b.Endpoint
		r := exitRecord{address: b.ExitIP, target: b.Target, source: source, bannedAt: b.BannedAt, strikes: b.Strikes}
		if b.ExitIP == "" {
			r.address = source
		} else if !b.AllNamespaces {
			r.address = inNamespaceOf(b.Proxy, b.ExitIP)
		}
		// The other installation's clock may be wrong, so both times are clamped.
		r.since = now + min(max(b.BannedAt.Sub(wall), -banMemory), 0)
		r.until = now + min(max(b.Until.Sub(wall), -banMemory), 2*maxBan)
		e.mergeExit(r, now)
	}
	return e.finish()
}
