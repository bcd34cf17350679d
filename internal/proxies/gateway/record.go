package gateway

import (
	"cmp"
	"net/http"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/traffic"
)

// tunnelUnit is the granularity, in bytes, at which an open tunnel adds its traffic to the statistics.
const tunnelUnit = 256 << 10

// replayRun is the name under which `fairlead traffic` lists controls, because no crawler has sent them.
const replayRun = "(replayed by the gateway)"

// usage holds the measurements of one attempt, which is a request or tunnel through one proxy. They go to the
// statistics and the access log.
type usage struct {
	started time.Time
	// result is empty for an attempt that was canceled.
	result traffic.Result
	// latency is 0 until the target has responded.
	latency        time.Duration
	sent, received atomic.Int64
}

// resultOf classifies a response of the target.
func resultOf(r *response) traffic.Result {
	switch status := r.head.Status; {
	case r.rule > 0:
		return traffic.Banned
	case status == http.StatusTooManyRequests:
		return traffic.RateLimited
	case status == http.StatusForbidden:
		return traffic.Banned
	case status >= http.StatusBadRequest:
		return traffic.HTTPError
	}
	return traffic.OK
}

// recordRequest counts and logs an attempt that has ended.
func (x *exchange) recordRequest(r *response) {
	event := "request"
	if x.facts.Opaque {
		event = "tunnel"
	}

	if x.facts.Opaque && r.result == traffic.Failed {
		r.result = traffic.TunnelFailed
	}
	x.count(r.attempt, &r.usage)
	x.logAccess(event, r.Slot, &r.usage, r.head.Status)
}

func (f *failover) count(a attempt, u *usage) {
	e := traffic.Event{At: u.started.Add(u.latency), Result: u.result, Latency: u.latency, Wait: a.waited, Sent: u.sent.Load(), Received: u.received.Load()}
	if u.result == traffic.Failed || u.result == traffic.TunnelFailed {
		e.At, e.Latency = time.Now(), 0
	}
	f.addTraffic(a.Slot, &e)
	f.metrics.responses.Inc(f.rules.Site, u.result)
}

func (f *failover) addTraffic(s *slots.Slot, e *traffic.Event) {
	f.crawl.countHost(f.target.host, RunHost{Bytes: e.Sent + e.Received, Served: e.Served()})
	f.crawl.countOutcome(f.target.host, s, e)

	if f.meter != nil {
		e.Key = traffic.Key{Host: f.target.host, Proxy: s.Proxy.Name}
		e.Token = s.Token()
		e.Run = f.crawl.nameOrEmpty()

		if f.facts.Control {
			e.Run = replayRun
		}

		f.meter.Add(e)
	}
}

// wireMeter returns the meter for a connection through the proxy of s, or nil without statistics.
func (f *failover) wireMeter(s *slots.Slot) upstream.Meter {
	if f.meter == nil {
		return nil
	}
	// An idle connection retains its meter, so the meter must not refer to the request.
	meter, key, token := f.meter, traffic.Key{Host: f.target.host, Proxy: s.Proxy.Name}, s.Token()
	bytes := s.Bytes()
	return func(sent, received int64) {
		bytes.Add(sent + received)
		meter.Add(&traffic.Event{Key: key, Token: token, WireSent: sent, WireReceived: received})
	}
}

// countRefusal adds a request that got the gateway's own error to the statistics. f may be nil.
func (p *peer) countRefusal(r traffic.Refused, f *failover) {
	// A run counts the failure even without statistics.
	if f != nil {
		f.recordFailure(f.latest, r.Status, r.Reason, r.Message)
	}

	if p.meter == nil {
		return
	}
	var selection *slots.Selection
	if p.login != nil {
		r.Token, selection = p.login.token, p.login.selection
	}
	if f != nil {
		r.Host, r.Wait = f.target.host, f.waitedInVain
	}
	// A failure at or beyond a proxy concerns its pool, and not every pool that the request could use.
	if f != nil && f.latest.Slot != nil {
		pool := access.NamespaceOf(f.latest.Proxy.Name) + "/" + f.latest.Proxy.Attributes["pool"]
		selection = slots.NewSelection(attributes.Terms{Exact: map[string]string{"pool": pool}})
	}
	p.slots.CountRefusal(r, selection)
}

// recordFailure lists a request that ended without a successful response. The attempt has no slot if no proxy was
// tried. The message must not quote the request.
func (f *failover) recordFailure(a attempt, status int, reason, message string) {
	// A missing page, or a lack of proxies, says nothing about the host.
	if a.Slot != nil && status != http.StatusNotFound {
		f.crawl.countHost(f.target.host, RunHost{Failed: true})
	}

	if a.Slot != nil {
		f.addTraffic(a.Slot, &traffic.Event{Lost: true})
	}

	if reason == traffic.ReasonBadCertificate {
		f.crawl.updateSite(f.target.host, func(s *traffic.SiteCounts) { s.BadCertificates++ })
	}

	if f.meter == nil || f.login == nil || f.target.host == "" {
		return
	}
	failed := traffic.FailedRequest{
		Refused: traffic.Refused{Token: f.login.token, Host: f.target.host, Status: status, Reason: reason, Message: message},
		At:      time.Now().UnixNano(), Attempts: f.attempts.Used(),
	}
	if a.Slot != nil {
		failed.Proxy, failed.ExitIP = a.Proxy.Name, a.ExitIP
	} else {
		failed.Terms = &f.login.selection.Terms
	}
	f.slots.RecordFailure(&failed)
}

// recordIfFailed lists a response that the client got, if it is not a success or if sending its body returned err.
func (f *failover) recordIfFailed(r *response, err error) {
	switch {
	case r.outcome.Failed || err != nil && r.result == traffic.OK:
		f.recordFailure(r.attempt, r.head.Status, "incomplete", "a connection closed before the end of the response's body")
	case r.result != traffic.OK:
		f.recordFailure(r.attempt, r.head.Status, string(r.result), "")
	}
}

// recordCanceled lists a request that was canceled while it waited for a proxy's response, as after a crawler's timeout.
func (f *failover) recordCanceled() {
	if f == nil {
		return
	}

	// recordEnd counts the other requests.
	if f.facts.Opaque {
		f.countTimeout()
	}

	if f.latest.Slot == nil {
		return
	}

	message := "the client's connection closed before a response arrived"
	if f.hung && f.replayWouldHelp() {
		message += "; " + traffic.ReplayAdvice(f.target.host)
	}

	f.recordFailure(f.latest, statusClientGone, "client_gone", message)
}

func (f *failover) logAccess(event string, s *slots.Slot, u *usage, status int) {
	if f.options.AccessLog == nil {
		return
	}
	f.options.AccessLog.Write(traffic.AccessLogEntry{
		Event: event, Start: traffic.AccessLogTime(u.started), End: traffic.AccessLogTime(time.Now()),
		Client: s.Client, Remote: f.tcp.RemoteAddr().String(), Session: f.login.session,
		Proxy: s.Proxy.Name, Address: s.Endpoint.Address, ExitIP: s.ExitIP, Host: f.target.host,
		Status: status, Result: cmp.Or(string(u.result), "canceled"), BytesSent: u.sent.Load(), BytesReceived: u.received.Load(),
	})
}

// tunnelUsage counts the bytes of an open tunnel.
type tunnelUsage struct {
	usage
	failover *failover
	slot     *slots.Slot
}

// transfer adds n bytes to the tunnel's total for one direction. Each time that total reaches a multiple of
// tunnelUnit, it adds one tunnelUnit to the statistics. It may be called concurrently.
func (t *tunnelUsage) transfer(toTarget bool, n int) {
	var e traffic.Event
	total, field := &t.received, &e.Received
	if toTarget {
		total, field = &t.sent, &e.Sent
	}
	after := total.Add(int64(n))
	if *field = (after/tunnelUnit - (after-int64(n))/tunnelUnit) * tunnelUnit; *field > 0 {
		t.failover.addTraffic(t.slot, &e)
	}
}

// finish adds the bytes after the last full tunnelUnit to the statistics, and logs the tunnel.
func (t *tunnelUsage) finish() {
	t.failover.addTraffic(t.slot, &traffic.Event{Sent: t.sent.Load() % tunnelUnit, Received: t.received.Load() % tunnelUnit})
	t.failover.logAccess("tunnel", t.slot, &t.usage, 0)
}
