package server

import (
	"cmp"
	"net/http"
	"time"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/internal/pkg/reservation"
)

type reportRequest struct {
	Result            lease.Result `json:"result"`
	Target            string       `json:"target"`
	RetryAfterSeconds *int64       `json:"retryAfterSeconds"`
}

// report accepts a lease ID, or the gateway's Fairlead-Lease header, which also names the target.
func (s *server) report(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	id, target := reservation.SplitHandle(pathPart(r, "id"))
	seen, err := readReport(r, target)
	if err == nil {
		err = e.Report(r.Context(), id, callerOf(r).changes, seen)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if seen.Result == lease.ResultUnreachable {
		if leased, err := e.ProxyOf(r.Context(), id, callerOf(r).changes); err == nil {
			s.requestProbe(r.Context(), leased.UID)
		}
	}
	awaitGateways(r, e)
	w.WriteHeader(http.StatusNoContent)
}

// reportSession serves clients that cannot read the headers of a CONNECT response.
func (s *server) reportSession(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	name := pathPart(r, "name")
	seen, err := readReport(r, "")
	var bound lease.Candidate
	if err = firstOf(err, checkName("the session name", name)); err == nil {
		bound, err = e.ReportSession(r.Context(), callerOf(r).name, name, seen)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if seen.Result == lease.ResultUnreachable {
		s.requestProbe(r.Context(), bound.UID)
	}
	awaitGateways(r, e)
	w.WriteHeader(http.StatusNoContent)
}

func readReport(r *http.Request, defaultTarget string) (lease.Report, error) {
	var body reportRequest
	if err := decode(r, &body); err != nil {
		return lease.Report{}, err
	}
	target, err := targetOf(cmp.Or(body.Target, defaultTarget))
	if err = firstOf(body.validate(), err); err != nil {
		return lease.Report{}, err
	}
	seen := lease.Report{Result: body.Result, Target: target}
	if body.RetryAfterSeconds != nil {
		seen.RetryAfter = time.Duration(*body.RetryAfterSeconds) * time.Second
	}
	return seen, nil
}
