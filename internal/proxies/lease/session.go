package lease

import (
	"cmp"
	"context"
	"strings"
)

// targetSeparator joins a session's name and a target. The API rejects control characters in names.
const targetSeparator = "\x00"

// sessionID identifies the binding of a session to a proxy. A session normally has one binding. If it has to
// change proxy for one target only, it gets an additional binding whose name includes that target, so that its
// other targets stay on the original proxy.
type sessionID struct{ client, name string }

// session binds a client's session name to a proxy.
type session struct {
	id sessionID
	// proxy is the proxy as it was when bound. If its address changes, the session treats the proxy as gone.
	proxy *proxySnapshot
	// exit identifies the session's exit address on a rotating proxy; see Lease.Exit.
	exit int
	// leases counts the active leases.
	leases int
	// idleUntil is when the binding expires, if it has no leases.
	idleUntil instant
	alarm     alarm
	// latest is the most recent lease. `moved` is the reason why nextExit moved the session to another exit
	// address, or "" if there was no such move since the last grant. The next grant returns it in Grant.Moved.
	// Neither field is journaled.
	latest *record
	moved  string
}

// ReportSession is like Report, but identifies the proxy by a client's session instead of a lease. The report
// applies to the proxy that the session uses for rep.Target. If rep.Target is empty, the target of the session's
// latest lease is used. ReportSession returns the proxy, or ErrUnknownSession.
func (e *Engine) ReportSession(_ context.Context, client, name string, rep Report) (Candidate, error) {
	now, err := e.lock()
	if err != nil {
		return Candidate{}, err
	}
	s := e.sessions[sessionID{client, name}]
	if rep.Target == "" && s != nil && s.latest != nil {
		rep.Target = s.latest.target
	}
	if s = e.binding(client, name, rep.Target); s == nil {
		e.unlock()
		return Candidate{}, ErrUnknownSession
	}
	r := s.latest
	if r == nil || r.session != s.id.name {
		r = &record{client: client, session: s.id.name, proxy: s.proxy, exit: s.exit}
	}
	if p := e.fleet.current(s.proxy.Candidate); p != nil {
		e.reportOn(p, r, rep, !p.banned(rep.Target), now)
	}
	return r.proxy.Candidate, e.finish()
}

// SessionProxy returns the Key of the proxy to which a client's session is bound for a target, or "" if the session
// is unknown. moving is the reason why its next grant must have another address, or "".
func (e *Engine) SessionProxy(client, name, target string) (key, moving string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.binding(client, name, target)
	if s == nil {
		return "", ""
	}
	_, moving = e.sessionProxy(&Request{Client: client, Session: name, Target: target})
	return s.proxy.Key, cmp.Or(moving, s.moved)
}

// sessionName returns the client's name for a session: the binding's name without the target suffix.
func sessionName(binding string) string {
	name, _, _ := strings.Cut(binding, targetSeparator)
	return name
}

// binding returns the binding that applies to a target, or nil for a new session.
func (e *Engine) binding(client, name, target string) *session {
	if s := e.sessions[sessionID{client, name + targetSeparator + target}]; s != nil {
		return s
	}
	return e.sessions[sessionID{client, name}]
}

// sessionProxy returns the proxy that the session of req is bound to. If that proxy cannot serve req, it
// returns nil and the reason that the session must move. For a new session it returns nil and "".
func (e *Engine) sessionProxy(req *Request) (p *proxy, moved string) {
	s := e.binding(req.Client, req.Session, req.Target)
	if s == nil {
		return nil, ""
	}
	if p, moved = e.boundProxy(s); p != nil && p.coolingDown(req.Target) {
		return nil, MovedCooldown
	}

	if p != nil && p.RevealsClient && req.Conceal {
		return nil, MovedUnhealthy
	}

	return p, moved
}

// boundProxy returns the proxy of s. If that proxy is unusable for every target, it returns nil and the reason.
func (e *Engine) boundProxy(s *session) (p *proxy, moved string) {
	p = e.fleet.current(s.proxy.Candidate)
	switch {
	case p == nil:
		return nil, MovedGone
	case p.Draining:
		return nil, MovedDraining
	case p.coolingDown(AllTargets):
		return nil, MovedCooldown
	case !p.available(), e.client(s.id.client).avoids(p):
		return nil, MovedUnhealthy
	}
	return p, ""
}

// bindingName returns the name of the binding to update when a session uses p for a target. Normally that is the
// session's current binding. If the current binding points to a different proxy that is still usable for other
// targets, the result names a binding for this target only, so that the other targets do not move. It returns ""
// for a request without a session.
func (e *Engine) bindingName(client, name, target string, p *proxy) string {
	if name == "" {
		return ""
	}
	s := e.binding(client, name, target)
	if s == nil {
		return name
	}
	if own, _ := e.boundProxy(s); own != nil && own != p {
		return name + targetSeparator + target
	}
	return s.id.name
}

// bind binds the session of the lease r to p. It does nothing if r has no session. If the session has moved to
// another exit address since its last grant, bind returns the reason and clears it, so that it is reported only
// once.
func (e *Engine) bind(p *proxy, r *record) (moved string) {
	if r.session == "" {
		return ""
	}
	s := e.session(sessionID{r.client, r.session})
	r.undo.bound, r.exit = s.proxy, s.exit
	e.unschedule(&s.alarm)
	s.leases++
	moved = s.moved
	s.proxy, s.idleUntil, s.latest, s.moved = p.currentSnapshot(), 0, r, ""
	if primary := e.sessions[sessionID{r.client, sessionName(r.session)}]; primary != nil {
		primary.latest = r
	}
	e.stageChange(s.change())
	return moved
}

// session finds or creates a binding. The caller must set the proxy of a new one.
func (e *Engine) session(id sessionID) *session {
	s := e.sessions[id]
	if s == nil {
		s = &session{id: id}
		s.alarm.handler = s
		e.sessions[id] = s
		e.client(id.client).sessions++
	}
	return s
}

// moveSession binds a session to p without granting a lease. It returns nil if the binding would be new and the
// client has reached its session limit.
func (e *Engine) moveSession(id sessionID, p *proxy, now instant) *session {
	if e.sessions[id] == nil && e.client(id.client).sessions >= maxSessions {
		return nil
	}
	s := e.session(id)
	s.proxy, s.latest = p.currentSnapshot(), nil
	if s.leases == 0 {
		s.idleUntil = now + e.SessionIdle
		e.schedule(&s.alarm, s.idleUntil)
	}
	e.stageChange(s.change())
	return s
}

// nextExit moves the session of r to another exit address of the rotating proxy p, for one target. It does
// nothing if the session has already left the exit address that r used.
func (e *Engine) nextExit(p *proxy, r *record, target string, now instant) {
	name := sessionName(r.session)
	if s := e.binding(r.client, name, target); s == nil || s.exit != r.exit {
		return
	}
	if s := e.moveSession(sessionID{r.client, name + targetSeparator + target}, p, now); s != nil {
		s.exit, s.moved = r.exit+1, MovedCooldown
		e.stageChange(s.change())
	}
}

// unbind restores the binding that the session had before r was granted, or deletes the session if r created
// it. The caller must have ended r first.
func (e *Engine) unbind(r *record) {
	s := e.sessions[sessionID{r.client, r.session}]
	switch {
	case r.session == "" || s == nil || s.proxy != r.proxy: // no session, or it has moved since r was granted
	case r.undo.bound != nil:
		s.proxy, s.latest = r.undo.bound, nil
		e.stageChange(s.change())
	case s.leases == 0:
		e.forgetSession(s)
	}
}

func (e *Engine) sessionLeaseEnded(r *record, now instant) {
	s := e.sessions[sessionID{r.client, r.session}]
	if r.session == "" || s == nil {
		return
	}
	s.leases--
	if s.leases > 0 {
		return
	}
	s.idleUntil = now + e.SessionIdle
	e.schedule(&s.alarm, s.idleUntil)
	e.stageChange(s.change())
}

func (s *session) fire(e *Engine, _ instant) { e.forgetSession(s) }

func (e *Engine) forgetSession(s *session) {
	e.unschedule(&s.alarm)
	delete(e.sessions, s.id)
	e.client(s.id.client).sessions--
	e.stageChange(Change{Kind: kindSession, Key: s.key()})
}

func (s *session) key() string { return keyOf(s.id.client, s.id.name) }

func (s *session) change() Change {
	b := appendText(appendText(newValue(), s.id.client), s.id.name)
	b = appendNumber(append(b, s.proxy.encoded...), int64(s.idleUntil))
	if s.exit > 0 { // omit 0, so that the record keeps the format of earlier Fairlead versions
		b = appendNumber(b, int64(s.exit))
	}
	return Change{Kind: kindSession, Key: s.key(), Value: b}
}

func readSession(d *decoder) *session {
	s := &session{id: sessionID{d.text(), d.text()}, proxy: readSnapshot(d), idleUntil: d.instant()}
	if len(d.buf) > 0 {
		s.exit = d.counter()
	}
	s.alarm.handler = s
	return s
}
