package leasecli

import (
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// progress prints the reasons for a command's delays to standard error, once each.
type progress struct {
	print func(...any)

	mu sync.Mutex
	// waiting is the timer for the "waiting for a proxy" message. It is nil until p.wait is called.
	waiting *time.Timer
}

// retrying is called before each retry of an API request. It postpones the "waiting for a proxy" message, because
// the command is then waiting for the API and not for a proxy.
func (p *progress) retrying(pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting != nil && p.waiting.Stop() {
		p.waiting.Reset(pause + cli.Quiet)
	}
}

// wait schedules the "waiting for a proxy" message to be printed after the delay cli.Quiet. Calling stop cancels
// it. d is the value of --wait; nothing is printed if d is shorter than cli.Quiet.
func (p *progress) wait(d time.Duration) (stop func()) {
	if d < cli.Quiet {
		return func() {}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = time.AfterFunc(cli.Quiet, func() { p.print("fairlead: waiting up to", d, "for a proxy ...") })
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.waiting.Stop()
	}
}

// printWarnings prints each session that was moved to another proxy, and each proxy that leaks its client's address.
func (p *progress) printWarnings(leases ...*client.Lease) {
	for _, l := range leases {
		if g := l.Grant(); g.SessionMoved != "" {
			p.print("fairlead: session", g.Session, "moved to", g.Proxy.Namespace+"/"+g.Proxy.Name+":", g.SessionMoved)
		}

		if proxy := l.Proxy(); proxy.LeaksClientAddress {
			p.print("fairlead: proxy", proxy.Namespace+"/"+proxy.Name, "reveals your address to sites in plain HTTP (LeaksClientAddress); use it only for HTTPS")
		}
	}
}
