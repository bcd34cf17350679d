package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/go-chi/chi/v5"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/expiry"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/secrets"
)

const (
	// orderWait is how long a gateway's reservation request (a reservation.Order) waits for a free proxy. It is
	// short so that the gateway never has to cancel a request. If a request were canceled just as it was granted,
	// the gateway would never learn of the reservation.
	orderWait = time.Second
	// feedWait is how long a gateway's long poll waits for an update or a turn. It must be below forwardTimeout, which is
	// how long a replica that forwards the poll waits for the leader's response.
	feedWait = 5 * time.Second
	// propagationWait is how long a request that changes cooldowns waits for the gateways to apply the change.
	propagationWait = 2 * time.Second
)

// gatewayRoutes registers the routes that gateways call (see package reservation), and those with which a
// client finds the gateway and reports a result, such as a ban, for a named session.
func (s *server) gatewayRoutes(r chi.Router) {
	r.Get("/v1/gateway", s.serveOnLeader(s.locateGateway))
	r.Post(reservation.PathReserve, s.onLeader(s.reserve))
	r.Post(reservation.PathSync, s.onLeader(s.syncReservations))
	r.Post(reservation.PathFeed, s.onLeader(s.feed))
	r.Post(reservation.PathTurn, s.onLeader(s.awaitTurn))
	r.Post(reservation.PathPaceWait, s.paceRoute(s.pace.Wait))
	r.Post(reservation.PathPaceObserve, s.paceRoute(s.pace.Observe))
	r.Post(reservation.PathFindings, s.paceRoute(s.pace.Publish))
	r.Put(reservation.PathHeartbeat, s.onLeader(s.heartbeat))
	r.Post("/v1/sessions/{name}/report", s.onLeader(s.reportSession))
}

func (s *server) paceRoute(serve func(http.ResponseWriter, *http.Request, *lease.Engine) error) http.HandlerFunc {
	return s.onLeader(func(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
		if err := serve(w, r, e); err != nil {
			s.fail(w, r, err)
		}
	})
}

// awaitGateways waits up to propagationWait for the gateways to apply new cooldowns, so that they affect the
// caller's next request.
func awaitGateways(r *http.Request, e *lease.Engine) {
	ctx, cancel := context.WithTimeout(r.Context(), propagationWait)
	defer cancel()
	e.AwaitGateways(ctx)
}

func (s *server) reserve(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	start := time.Now()
	order, req, err := s.readOrder(r)
	if err == nil && len(order.Release) > 0 {
		_, err = s.syncLogged(r, e, reservation.Sync{Release: order.Release})
	}
	var g granted
	if err == nil {
		g, err = s.reserveWithinLimits(r, e, order, req)
	}
	s.metrics.count(err)
	if err != nil {
		s.refuseOrder(w, r, order, err)
		return
	}
	s.metrics.observe(g.Waited, time.Since(start))
	s.logLease(r, "acquire", g.Leases[0], "")
	grant := s.grantOf(r.Context(), g)
	grant.GraceSeconds = int64(req.TTL/time.Second) - order.TTLSeconds
	httpapi.Respond(w, http.StatusCreated, grant)
}

// reserveWithinLimits acquires a lease for an order, from a pool that has not reached its byte limit.
func (s *server) reserveWithinLimits(r *http.Request, e *lease.Engine, order reservation.Order, req lease.Request) (granted, error) {
	namespaces := httpapi.CallerOf(r).Namespaces(access.ScopeCrawler)
	var limits reservation.Synced
	if err := s.usage.AddByteLimits(r.Context(), e, httpapi.CallerOf(r), &limits); err != nil {
		return granted{}, err
	}
	tokenLimit, poolLimits := limits.TokenLimit, limits.PoolLimits
	if tokenLimit != "" {
		return granted{}, httpapi.NewError(http.StatusTooManyRequests, "byte_limit", tokenLimit)
	}
	terms := order.WithoutPools(slices.Sorted(maps.Keys(poolLimits)))
	req.Selector = attributes.Confine(terms.Selector(), namespaces)
	g, err := s.acquireInOrder(r.Context(), e, req, orderOfPools(terms, namespaces, order.SkipBusy, time.Hour))
	if none, ok := errors.AsType[*lease.NoMatchError](err); ok && none.Considered == 0 && len(poolLimits) > 0 {
		for _, pool := range s.fleet.PoolsMatching(order.Terms, namespaces) {
			if message := poolLimits[pool]; message != "" {
				return g, httpapi.NewError(http.StatusTooManyRequests, "byte_limit", message)
			}
		}
	}
	return g, err
}

func (s *server) readOrder(r *http.Request) (order reservation.Order, req lease.Request, err error) {
	if err := httpapi.Decode(r, &order); err != nil {
		return order, req, err
	}
	if len(order.Exclude) > 0 && order.Session != "" {
		return order, req, httpapi.BadRequest("invalid_body", "exclude cannot be combined with session")
	}
	target, targetErr := targetOf(order.Target)
	ttl, ttlErr := s.ttl(&order.TTLSeconds, 0)
	who := httpapi.CallerOf(r)
	req = lease.Request{
		Target: target, TTL: ttl, Client: who.Client, Quota: who.Quota, Session: order.Session,
		Strategy: lease.StrategyRotate, Reservation: true, From: order.From, Only: order.Only, Exclude: order.Exclude,
		Waited: time.Duration(order.WaitedMillis) * time.Millisecond, Conceal: order.Conceal,
		EarlyTrial: r.Header.Get(reservation.HeaderEarlyTrial) != "",
	}
	req.Gateway = r.Header.Get(reservation.HeaderGateway)

	req.FromShare = r.Header.Get(reservation.HeaderFromShare) != ""
	if grace, err := strconv.ParseUint(r.Header.Get(reservation.HeaderGrace), 10, 16); err == nil {
		req.TTL = min(ttl+time.Duration(grace)*time.Second, s.MaxLeaseTTL.Truncate(time.Second))
	}
	if order.Wait {
		req.Wait = orderWait
	}
	return order, req, cmp.Or(targetErr, ttlErr, checkTerms(order.Terms), httpapi.CheckName("session", order.Session), httpapi.CheckName("gateway", req.Gateway))
}

// refuseOrder writes the error response for a reservation request. It marks the error as final, which tells the
// gateway not to retry, in two cases:
//   - The session is bound to a proxy that does not match the request.
//   - No proxy matches the request, and neither does an empty pool, whose proxies may still appear.
func (s *server) refuseOrder(w http.ResponseWriter, r *http.Request, order reservation.Order, err error) {
	none, ok := errors.AsType[*lease.NoMatchError](err)
	if !ok || none.Considered > none.Unhealthy+none.Draining {
		s.fail(w, r, err)
		return
	}

	namespaces := httpapi.CallerOf(r).Namespaces(access.ScopeCrawler)

	var final string

	switch {
	case none.SessionProxy != "":
		final = none.Error() + "; use another session name for these options"
	case none.Considered == 0:
		final = s.explainSelector(order.Terms, namespaces)
	}

	switch {
	case final != "":
		httpapi.Respond(w, http.StatusConflict, reservation.Refusal{Error: "no_match", Message: final, Final: true})
	case order.Only == "" && s.fleet.isStarting(order.Terms, namespaces, order.Conceal):
		httpapi.Respond(w, http.StatusConflict, reservation.Refusal{
			Error: "no_match", Message: "the matching pool is still starting its proxies", Starting: true, Unhealthy: none.Unhealthy, Draining: none.Draining,
		})
	case none.Considered == 0:
		httpapi.RespondError(w, r, http.StatusConflict, "no_match", "the matching pool has no proxies yet")
	default:
		s.fail(w, r, err)
	}
}

func (s *server) grantOf(ctx context.Context, g granted) reservation.Grant {
	l := g.Leases[0]
	state := l.Proxy.State()
	grant := reservation.Grant{
		ID: l.ID, Proxy: state, Endpoint: reservation.Endpoint{Scheme: l.Proxy.Scheme, Address: state.Address},
		SessionMoved: g.Moved, Exit: l.Exit, Trial: l.Trial, ExitIP: s.exitIP(l.Proxy),
	}

	grant.Autoscaled = l.Proxy.Managed && slices.ContainsFunc(s.fleet.Pools(access.Namespaces{access.NamespaceOf(l.Proxy.Key)}), func(pool *crawl.ProxyPool) bool {
		return pool.Name == l.Proxy.Attributes[poolAttribute] && pool.Spec.Autoscale != nil
	})
	if c := g.credentials[0]; c != nil {
		grant.Endpoint.Username, grant.Endpoint.Password = c.Username, c.Password
	}
	if p := s.fleet.Get(l.Proxy.UID); p != nil && p.Scheme() == crawl.SchemeHTTPS {
		// The error is ignored: without the CA, the gateway's connection fails with a certificate error, and
		// the Proxy's status gives the cause.
		ca, _ := secrets.CA(ctx, s.Secrets, p)
		grant.Endpoint.CA = string(ca)
	}
	return grant
}

func (s *server) syncReservations(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	sync, err := s.readSync(r)
	synced := reservation.Synced{Caller: sync.Caller}
	if err == nil {
		err = s.usage.AddByteLimits(r.Context(), e, httpapi.CallerOf(r), &synced)
	}
	if err == nil && sync.Move != nil {
		defer s.watchMove(e, sync.Caller.Client, sync.Move, synced.PoolLimits)()
	}
	if err == nil {
		synced.Lost, err = s.syncLogged(r, e, sync)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	for _, pool := range s.fleet.Pools(sync.Caller.Namespaces) {
		if pool.Spec.Autoscale != nil {
			synced.AutoscaledPools = append(synced.AutoscaledPools, pool.Namespace+"/"+pool.Name)
		}
	}
	httpapi.Respond(w, http.StatusOK, synced)
}

func (s *server) readSync(r *http.Request) (reservation.Sync, error) {
	var sync reservation.Sync

	err := httpapi.Decode(r, &sync)
	sync.Gateway = r.Header.Get(reservation.HeaderGateway)
	sync.Caller = gatewayCaller(r)

	err = cmp.Or(err, httpapi.CheckName("gateway", sync.Gateway))
	if m := sync.Move; err == nil && m != nil {
		m.Refused = r.Header.Get(reservation.HeaderRefused) != ""
		m.Target, err = targetOf(m.Target)
		err = cmp.Or(err, httpapi.CheckName("session", m.Session))
		if m.Session == "" {
			err = httpapi.BadRequest("invalid_body", "move requires a session")
		}
	}
	return sync, err
}

func (s *server) awaitTurn(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	var turn reservation.Turn
	err := httpapi.Decode(r, &turn)
	if err == nil {
		turn.Target, err = targetOf(turn.Target)
	}
	if err == nil {
		err = e.AwaitTurn(r.Context(), httpapi.CallerOf(r).Client, turn, feedWait)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func gatewayCaller(r *http.Request) reservation.Caller {
	who := httpapi.CallerOf(r)
	return reservation.Caller{Client: who.Client, Quota: who.Quota.Leases, Namespaces: who.Namespaces(access.ScopeCrawler)}
}

func (s *server) heartbeat(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	var h shares.Heartbeat
	var allowance shares.HeartbeatReply
	err := httpapi.Decode(r, &h)
	if err = cmp.Or(err, checkHeartbeat(h)); err == nil {
		allowance, err = e.Heartbeat(r.Context(), gatewayCaller(r), h)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.gatewayCertificates.Add(r.Header.Get(expiry.Header), s.Clock.Now())
	httpapi.Respond(w, http.StatusOK, allowance)
}

func checkHeartbeat(h shares.Heartbeat) error {
	if longest := int64(shares.MaxGrace / time.Second); h.Gateway == "" || h.GraceSeconds < 0 || h.GraceSeconds > longest {
		return httpapi.BadRequest("invalid_body", "a heartbeat requires a gateway, and graceSeconds between 0 and %d", longest)
	}
	for _, use := range h.Sites {
		// A negative amount would raise the site's limit.
		if min(use.PerMinute, use.PerProxy, use.Concurrent) < 0 {
			return httpapi.BadRequest("invalid_body", "the amounts of a site must not be negative")
		}
	}
	return httpapi.CheckName("gateway", h.Gateway)
}

func (s *server) feed(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	var poll reservation.Poll
	var update reservation.Update
	err := httpapi.Decode(r, &poll)
	if err = cmp.Or(err, httpapi.CheckName("reader", poll.Reader)); err == nil {
		ctx, cancel := context.WithTimeout(r.Context(), feedWait)
		defer cancel()
		update, err = e.Feed(ctx, poll)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if update.Snapshot {
		// Send the ban rules only with a snapshot (an update that carries the full state). Gateways miss no change
		// to the rules: they come from the targets file, and each reload of that file triggers a snapshot through
		// Engine.SetBudgets.
		update.Bans, update.Rules = s.Targets.GatewayRules()
		update.Budgeted = append(update.Budgeted, s.Targets.SpendParents()...)
	}
	s.confineUpdate(&update, httpapi.CallerOf(r).Namespaces(access.ScopeCrawler))
	httpapi.Respond(w, http.StatusOK, update)
}

// confineUpdate removes the proxies of other namespaces from u. The UIDs in u.Removed reveal nothing about them.
func (s *server) confineUpdate(u *reservation.Update, namespaces access.Namespaces) {
	if namespaces == nil {
		return
	}
	u.Namespaces = namespaces
	u.Proxies = slices.DeleteFunc(u.Proxies, func(p reservation.Proxy) bool { return !namespaces.HasKey(p.Name) })
	maps.DeleteFunc(u.Wanted, func(uid string, _ int) bool {
		p := s.fleet.Get(uid)
		return p == nil || !namespaces.Has(p.Namespace)
	})
}
