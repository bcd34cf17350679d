package server

import (
	"net/http"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

// leaseHandler serves a request on the replica that grants leases.
type leaseHandler = func(http.ResponseWriter, *http.Request, *lease.Engine)

// loggingRelease wraps a handler that releases the lease in the URL path. It writes an access log entry if the
// handler released an active lease.
func (s *server) loggingRelease(next leaseHandler) leaseHandler {
	if s.AccessLog == nil {
		return next
	}
	return func(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
		l, active, _ := e.Lookup(r.Context(), httpapi.PathParam(r, "id"), httpapi.CallerOf(r).CanModify)
		if next(w, r, e); active && succeeded(r) {
			l.ExpiresAt = s.Clock.Now()
			s.logLease(r, "release", l, "")
		}
	}
}

// loggingRenewal wraps a handler that renews the lease in the URL path. If the renewal succeeds, it writes an
// access log entry with the new expiry.
func (s *server) loggingRenewal(next leaseHandler) leaseHandler {
	if s.AccessLog == nil {
		return next
	}
	return func(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
		next(w, r, e)
		if l, active, _ := e.Lookup(r.Context(), httpapi.PathParam(r, "id"), httpapi.CallerOf(r).CanModify); active && succeeded(r) {
			s.logLease(r, "renew", l, "")
		}
	}
}

func succeeded(r *http.Request) bool { return httpapi.CallOf(r).Status < http.StatusMultipleChoices }

// syncLogged calls Engine.SyncReservations, and writes an access log entry for each reservation that it renews or
// releases.
func (s *server) syncLogged(r *http.Request, e *lease.Engine, sync reservation.Sync) (lost []string, err error) {
	released := s.leasesToLog(r, e, sync.Release)
	lost, err = e.SyncReservations(r.Context(), httpapi.CallerOf(r).Client, sync)
	if err != nil {
		return nil, err
	}
	for _, l := range s.leasesToLog(r, e, sync.Renew) {
		s.logLease(r, "renew", l, "")
	}
	for _, l := range released {
		l.ExpiresAt = s.Clock.Now()
		s.logLease(r, "release", l, "")
	}
	return lost, nil
}

// leasesToLog returns the caller's active leases among ids, or none if there is no access log.
func (s *server) leasesToLog(r *http.Request, e *lease.Engine, ids []string) (leases []lease.Lease) {
	if s.AccessLog == nil {
		return nil
	}
	own := func(client string) bool { return client == httpapi.CallerOf(r).Client }
	for _, id := range ids {
		if l, active, _ := e.Lookup(r.Context(), id, own); active {
			l.Target = "" // a reservation serves any host, and the gateway's lines name them
			leases = append(leases, l)
		}
	}
	return leases
}

func (s *server) logLease(r *http.Request, event string, l lease.Lease, result lease.Result) {
	remote := r.RemoteAddr
	if r.Header.Get(forwardedHeader) != "" { // a forwarded request comes from another replica, not the client
		remote = ""
	}
	s.logLeaseFrom(remote, event, l, result)
}

func (s *server) logLeaseFrom(remote, event string, l lease.Lease, result lease.Result) {
	if s.AccessLog == nil {
		return
	}
	entry := traffic.AccessLogEntry{
		Event: event, Start: traffic.AccessLogTime(l.GrantedAt), End: traffic.AccessLogTime(l.ExpiresAt), Client: l.Client, Session: l.Session, Lease: l.ID,
		Proxy: l.Proxy.Key, Address: l.Proxy.State().Address, ExitIP: s.exitIP(l.Proxy), Host: l.Target, Result: string(result), Remote: remote,
	}
	s.AccessLog.Write(entry)
}

// exitIP returns the IP address that targets see for requests through the proxy c. It returns "" if the address is
// unknown, or if the proxy rotates addresses. c is a snapshot, so exitIP also returns "" if the proxy has since
// moved to another host: the exit IP in the Proxy's status then belongs to a newer instance.
func (s *server) exitIP(c lease.Candidate) string {
	p := s.fleet.Get(c.UID)
	if p == nil || c.Rotating {
		return ""
	}
	if host, _ := addressOf(p); host != c.Host {
		return ""
	}
	return p.Status.ExitIP
}
