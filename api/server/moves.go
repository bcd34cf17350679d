package server

import (
	"cmp"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

// watchGrant returns a function that lists the move of req's session, if the grant that it is given has one.
func (s *server) watchGrant(e *lease.Engine, req *lease.Request) func(lease.Grant) {
	if req.Session == "" || req.Target == "" {
		return func(lease.Grant) {}
	}
	from, _ := e.SessionProxy(req.Client, req.Session, req.Target)
	return func(g lease.Grant) {
		if g.Moved != "" && !g.Repeated {
			s.traffic.Moves.Add(req.Target, apiclient.SessionMove{
				Time: s.Clock.Now().UTC(), Client: req.Client, Session: req.Session, From: from, To: g.Leases[0].Proxy.Key, Reason: g.Moved,
			})
		}
	}
}

// watchMove returns a function that lists the move m once the engine has applied it. A gateway sends no reason, but it
// reports a refusal first. Without a cooldown or a byte limit, the session's proxy has therefore failed.
func (s *server) watchMove(e *lease.Engine, client string, m *reservation.Move, poolLimits map[string]string) func() {
	from, reason := e.SessionProxy(client, m.Session, m.Target)
	if m.Refused {
		reason = cmp.Or(reason, lease.MovedCooldown)
	}

	if pool, _ := s.fleet.PoolOf(from); poolLimits[pool] != "" {
		reason = "byte_limit"
	}
	return func() {
		if to, _ := e.SessionProxy(client, m.Session, m.Target); to != from {
			s.traffic.Moves.Add(m.Target, apiclient.SessionMove{
				Time: s.Clock.Now().UTC(), Client: client, Session: m.Session, From: from, To: to, Reason: cmp.Or(reason, lease.MovedUnhealthy),
			})
		}
	}
}
