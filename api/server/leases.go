package server

import (
	"cmp"
	"net"
	"net/http"
	"strconv"
	"time"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
)

type renewRequest struct {
	TTLSeconds *int64 `json:"ttlSeconds"`
}

// leasedProxy holds the connection details of a proxy. URL has no credentials, so it is safe to log.
type leasedProxy struct {
	Namespace  string            `json:"namespace"`
	Name       string            `json:"name"`
	Scheme     string            `json:"scheme"`
	Host       string            `json:"host"`
	Port       int32             `json:"port"`
	URL        string            `json:"url"`
	Attributes map[string]string `json:"attributes"`
	Username   string            `json:"username,omitempty"`
	// Password is present whenever Username is, even if the password is empty.
	Password *string `json:"password,omitempty"` // #nosec G117 -- the leaseholder needs it
	// LeaksClientAddress is set only when a lease is acquired.
	LeaksClientAddress bool `json:"leaksClientAddress,omitempty"`
}

type leaseResponse struct {
	LeaseID    string      `json:"leaseID"`
	Proxy      leasedProxy `json:"proxy"`
	ExpiresAt  time.Time   `json:"expiresAt"`
	TTLSeconds int64       `json:"ttlSeconds"`
	Session    string      `json:"session,omitempty"`
	Exclusive  bool        `json:"exclusive,omitempty"`
	// Trial is true if the proxy was banned and this lease tests it again. The result reported for the lease
	// decides whether the ban is lifted.
	Trial bool `json:"trial,omitempty"`
	// SessionMoved is the reason why the session was moved to a different proxy.
	SessionMoved string `json:"sessionMoved,omitempty"`
	// Client and Budgeted are set only in batch responses, for callers that lease on behalf of others. Client is
	// the name of the caller's token. Budgeted is true if the target has a budget, a limit on leases per minute.
	Client   string `json:"client,omitempty"`
	Budgeted bool   `json:"budgeted,omitempty"`
}

type batchResponse struct {
	Leases []leaseResponse `json:"leases"`
	Count  int             `json:"count"`
}

// response builds the response for g.Leases[i], including the proxy's credentials.
func (g granted) response(i int) leaseResponse {
	a := responseOf(g.Leases[i])
	a.SessionMoved = g.Moved
	a.Proxy.LeaksClientAddress = g.Leases[i].Proxy.RevealsClient

	if c := g.credentials[i]; c != nil {
		a.Proxy.Username, a.Proxy.Password = c.Username, &c.Password
	}
	return a
}

func responseOf(l lease.Lease) leaseResponse {
	ref := refOf(l.Proxy)
	address := net.JoinHostPort(l.Proxy.Host, strconv.Itoa(int(l.Proxy.Port)))
	return leaseResponse{
		LeaseID: l.ID, ExpiresAt: l.ExpiresAt.UTC(), TTLSeconds: int64(l.TTL / time.Second),
		Session: l.Session, Exclusive: l.Exclusive, Trial: l.Trial,
		Proxy: leasedProxy{
			Namespace: ref.Namespace, Name: ref.Name, Scheme: l.Proxy.Scheme, Host: l.Proxy.Host, Port: l.Proxy.Port,
			URL: l.Proxy.Scheme + "://" + address, Attributes: attributesOf(l.Proxy.Attributes),
		},
	}
}

// release ends a lease. It is idempotent: it responds with 204 even if the lease has already ended. If the caller
// may not modify the lease, the lease stays active but the response is still 204, to avoid revealing that the
// lease exists.
func (s *server) release(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	if err := e.Release(r.Context(), httpapi.PathParam(r, "id"), httpapi.CallerOf(r).CanModify); err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *server) renew(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	id := httpapi.PathParam(r, "id")
	var body renewRequest
	err := httpapi.DecodeIfAny(r, &body)
	ttl, ttlErr := s.ttl(body.TTLSeconds, 0)
	var renewed lease.Renewal
	if err = cmp.Or(err, ttlErr); err == nil {
		renewed, err = e.Renew(r.Context(), id, httpapi.CallerOf(r).CanModify, ttl)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	httpapi.Respond(w, http.StatusOK, api.Renewal{
		LeaseID: id, ExpiresAt: renewed.Lease.ExpiresAt.UTC(), TTLSeconds: int64(renewed.Lease.TTL / time.Second),
		ProxyHealthy: renewed.Healthy, ProxyDraining: renewed.Draining,
	})
}
