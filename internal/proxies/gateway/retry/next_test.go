package retry_test

import (
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

var arrived = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// The kinds of request in the table of docs/rules/gateway.md#retries.
var (
	post          = retry.Request{Arrived: arrived, AtOnce: 3 * time.Second}
	upload        = with(post, func(r *retry.Request) { r.Streamed = true })
	query         = with(post, func(r *retry.Request) { r.Idempotent = true })
	anonymousRead = with(query, func(r *retry.Request) { r.AnonymousRead = true })
	inSession     = with(anonymousRead, func(r *retry.Request) { r.Session = true })
	signedIn      = with(query, func(r *retry.Request) { r.Session = true }, func(r *retry.Request) { r.Credentials = true })
	tunnel        = retry.Request{Arrived: arrived, Opaque: true}
)

func with[T retry.Request | retry.Attempt](value T, edits ...func(*T)) T {
	for _, edit := range edits {
		edit(&value)
	}

	return value
}

func replay(r *retry.Request)   { r.Replay = true }
func noReplay(r *retry.Request) { r.NoReplay = true }
func plain(r *retry.Request)    { r.Plain = true }

func rotating(a *retry.Attempt)  { a.Slot.Proxy.Rotating = true }
func elsewhere(a *retry.Attempt) { a.Refusal.Verdict.Elsewhere = true }

func on(proxy string, result retry.Result) retry.Attempt {
	a := retry.Attempt{Slot: new(slots.Slot), Result: result}
	a.Slot.Proxy.UID = proxy

	return a
}

func dropped(proxy string, after time.Duration) retry.Attempt {
	a := on(proxy, retry.Dropped)
	a.Progress = retry.Sent
	a.Ran = after

	return a
}

func refused(proxy string, o pacing.Outcome, v pacing.Verdict) retry.Attempt {
	a := on(proxy, retry.Refused)
	a.Refusal = retry.Refusal{Outcome: o, Verdict: v, MaxWait: 2 * time.Minute, HoldLeft: time.Minute, HasResponse: true}

	return a
}

func numbered(attempts ...retry.Attempt) (all retry.Attempts) {
	for i, a := range attempts {
		a.Number = i
		all = all.With(&a)
	}

	return all
}

func fail(reason retry.Reason) retry.Step { return retry.Step{Action: retry.Fail, Reason: reason} }

func send(reason retry.Reason, where retry.Where) retry.Step {
	return retry.Step{Action: retry.Send, Reason: reason, Where: where}
}

func avoiding(proxies ...string) retry.Where {
	return retry.Where{Exclude: proxies, Cause: client.MovedUnhealthy}
}

type decision struct {
	name     string
	request  retry.Request
	attempts retry.Attempts
	want     retry.Step
}

func checkDecisions(t *testing.T, decisions []decision) {
	t.Helper()

	for _, d := range decisions {
		if got := retry.Next(&d.request, d.attempts, arrived.Add(time.Second)); !reflect.DeepEqual(got, d.want) {
			t.Errorf("%s:\n got %+v\nwant %+v", d.name, got, d.want)
		}
	}
}

func TestStepAfterAFailure(t *testing.T) {
	t.Parallel()

	early := numbered(dropped("a", time.Second))
	late := numbered(dropped("a", 4*time.Second))
	unsent := numbered(on("a", retry.Dropped))
	notForwarded := numbered(with(on("a", retry.Failed), func(a *retry.Attempt) { a.Progress = retry.NotForwarded }))
	perProxy := numbered(with(on("a", retry.Dropped), func(a *retry.Attempt) { a.PerProxy = true }))
	unreachable := func(proxy string) retry.Attempt { return on(proxy, retry.Unreachable) }
	unroutable := with(on("a", retry.Unroutable), func(a *retry.Attempt) { a.SameVersion = []string{"a", "c"} })

	another := send(retry.ReasonProxyFailed, avoiding("a"))

	checkDecisions(t, []decision{
		{"a repeatable request that is dropped at once", query, early, another},
		{"a query that is dropped late", query, late, fail(retry.ReasonMayBeRunning)},
		{"the same with --replay", with(query, replay), late, another},
		{"an anonymous read that is dropped late", anonymousRead, late, another},
		{"the same with --replay=false", with(anonymousRead, noReplay), late, fail(retry.ReasonMayBeRunning)},
		{"the same in plain mode", with(anonymousRead, plain), late, fail(retry.ReasonMayBeRunning)},
		{"a POST that is dropped at once", post, early, fail(retry.ReasonNotRepeatable)},
		{"a POST that the proxy has not forwarded", post, notForwarded, another},
		{"an upload that the proxy has not forwarded", upload, notForwarded, fail(retry.ReasonNotRepeatable)},
		{"an upload whose proxy is unreachable", upload, numbered(unreachable("a")), another},
		{"a signed-in request that was sent", signedIn, early, fail(retry.ReasonNotRepeatable)},
		{"a signed-in request that was not sent", signedIn, unsent, send(retry.ReasonProxyFailed, retry.Where{})},
		{
			"a connection that is dropped before the request", query, unsent,
			send(retry.ReasonProxyFailed, retry.Where{Exclude: []string{"a"}, Cause: client.MovedUnhealthy, Dropped: "a"}),
		},
		{"a tunnel under a limit per proxy", tunnel, perProxy, send(retry.ReasonProxyFailed, retry.Where{Prefer: "a", Dropped: "a"})},
		{"an exit of the wrong IP version", post, numbered(unroutable), send(retry.ReasonProxyFailed, avoiding("a", "c"))},
		{"one invalid certificate", query, numbered(on("a", retry.BadCertificate)), another},
		{"two invalid certificates", query, numbered(on("a", retry.BadCertificate), on("b", retry.BadCertificate)), fail(retry.ReasonCertificate)},
		{"four failures", query, numbered(unreachable("a"), unreachable("b"), unreachable("c"), unreachable("d")), fail(retry.ReasonTooMany)},
		{
			"no further proxy while an attempt is running", anonymousRead, numbered(on("a", retry.Running), retry.Attempt{Result: retry.NoProxy}),
			retry.Step{Action: retry.Await, Reason: retry.ReasonNoProxy},
		},
	})
}

func TestStepAfterARefusal(t *testing.T) {
	t.Parallel()

	limited := pacing.Outcome{Status: http.StatusTooManyRequests, Wait: 5 * time.Second}
	forbidden := pacing.Outcome{Status: http.StatusForbidden}
	again := pacing.Verdict{Action: pacing.Retry}
	ofPage := pacing.Verdict{Concern: pacing.Page}

	anywhere := retry.Where{OrExcluded: true}
	leaving := func(proxies ...string) retry.Where {
		return retry.Where{Exclude: proxies, OrExcluded: true, Cause: client.MovedCooldown}
	}

	checkDecisions(t, []decision{
		{"a limit", query, numbered(refused("a", limited, again)), send(retry.ReasonRefused, anywhere)},
		{"a forbidden page", query, numbered(refused("a", forbidden, ofPage)), retry.Step{Action: retry.Deliver, Reason: retry.ReasonRefusalStands}},
		{
			"a doubtful refusal", query, numbered(refused("a", forbidden, pacing.Verdict{Action: pacing.Control})),
			retry.Step{Action: retry.Control, Reason: retry.ReasonRefused},
		},
		{
			"a forbidden page with another pool", query,
			numbered(with(refused("a", forbidden, ofPage), func(a *retry.Attempt) { a.Refusal.HasNextPool = true })),
			send(retry.ReasonNextPool, leaving("a", "a")),
		},
		{
			"a refusal that was too large to set aside", query,
			numbered(with(refused("a", forbidden, ofPage), func(a *retry.Attempt) { a.Refusal.HasResponse = false })),
			retry.Step{Action: retry.Send, Reason: retry.ReasonRefusalStands, Where: anywhere, Last: true},
		},
		{
			"a wait beyond the client's timeout", signedIn,
			numbered(with(refused("a", limited, again), func(a *retry.Attempt) { a.Refusal.MaxWait = 4 * time.Second })),
			retry.Step{Action: retry.Deliver, Reason: retry.ReasonOutOfTime, RetryAfter: 5 * time.Second},
		},
		{
			"a signed-in request", signedIn, numbered(with(refused("a", limited, again), elsewhere)),
			retry.Step{Action: retry.Send, Reason: retry.ReasonRefused, After: 5 * time.Second},
		},
		{"a session's refused address", inSession, numbered(with(refused("a", limited, again), elsewhere)), send(retry.ReasonRefused, leaving("a"))},
		{
			"a session's limited exit", inSession, numbered(with(refused("a", limited, again), rotating)),
			send(retry.ReasonRefused, retry.Where{ReportExit: true}),
		},
		{
			"a session's forbidden exit", inSession, numbered(with(refused("a", forbidden, again), rotating)),
			send(retry.ReasonRefused, retry.Where{NextExit: true, Cause: client.MovedCooldown}),
		},
		{
			"closed connections clear the earlier proxies", query,
			numbered(dropped("a", 0), dropped("b", 0), refused("c", pacing.Outcome{Status: pacing.StatusClosed}, again)),
			send(retry.ReasonRefused, retry.Where{OrExcluded: true, Cause: client.MovedUnhealthy}),
		},
	})
}

func TestWhichRefusedRequestsAreSentAgain(t *testing.T) {
	t.Parallel()

	refusals := []pacing.Outcome{
		{Status: http.StatusTooManyRequests},
		{Status: http.StatusForbidden, Wait: time.Second},
		{Status: http.StatusForbidden},
		{Status: http.StatusServiceUnavailable, Wait: time.Second},
	}

	for _, c := range []struct {
		name    string
		request retry.Request
		want    []bool
	}{
		{"a repeatable request", query, []bool{true, true, true, true}},
		{"a POST", post, []bool{true, true, false, false}},
		{"an upload", upload, []bool{false, false, false, false}},
	} {
		var got []bool
		for _, o := range refusals {
			got = append(got, c.request.MayRepeatRefused(o))
		}

		if !slices.Equal(got, c.want) {
			t.Errorf("%s is sent again after %v: %v, want %v", c.name, refusals, got, c.want)
		}
	}
}

func TestBlameNeedsAnotherProxyToReachTheSite(t *testing.T) {
	t.Parallel()

	overtaken := with(on("d", retry.Running), func(a *retry.Attempt) { a.Overtaken = true })
	attempts := numbered(
		dropped("a", 0), on("b", retry.Unreachable), with(on("c", retry.Unreachable), rotating), overtaken,
		on("e", retry.Unroutable), on("f", retry.VendorFull), on("g", retry.Served),
	)

	var got []string
	for _, s := range attempts.Blame(&query).Suspects {
		got = append(got, s.Proxy.UID)
	}

	if want := []string{"a", "c", "d"}; !slices.Equal(got, want) {
		t.Errorf("suspects = %v, want %v", got, want)
	}
}
