package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// scriptedProvider answers Get from a list, and then repeats the last answer.
type scriptedProvider struct {
	provider.Provider
	answers []getResult
	calls   int
	message string
}

type getResult struct {
	state provider.State
	err   error
}

func (l *scriptedProvider) Get(context.Context, provider.ID) (provider.Instance, error) {
	a := l.answers[min(l.calls, len(l.answers)-1)]
	l.calls++
	return provider.Instance{State: a.state, Message: l.message}, a.err
}

func (l *scriptedProvider) Delete(context.Context, provider.ID) error {
	return fmt.Errorf("delete: %w", provider.ErrPermanent)
}

// call runs an activity once and returns its error as it was before Temporal converted it.
func call(t *testing.T, fn func(context.Context, wire.InstanceInput) (wire.Instance, error), e wire.Entry) (seen wire.Instance, err error) {
	t.Helper()
	return callAfter(t, fn, wire.InstanceInput{Entry: e, PollTimeout: time.Minute}, time.Time{})
}

// callAfter runs one attempt of an activity. If failingSince is not zero, earlier attempts have been failing
// since that time.
func callAfter(t *testing.T, fn func(context.Context, wire.InstanceInput) (wire.Instance, error), in wire.InstanceInput, failingSince time.Time) (seen wire.Instance, err error) {
	t.Helper()
	var suite testsuite.WorkflowTestSuite
	env := suite.NewTestActivityEnvironment()
	if !failingSince.IsZero() {
		env.SetHeartbeatDetails(failingSince)
	}
	activity := func(ctx context.Context, in wire.InstanceInput) error {
		seen, err = fn(ctx, in)
		return nil
	}
	env.RegisterActivity(activity)
	if in.Entry.Name == "" {
		in.Proxy.UID, in.Entry.Name = "u1", provider.InstanceName("u1")
	}
	if _, failed := env.ExecuteActivity(activity, in); failed != nil {
		t.Fatal(failed)
	}
	return seen, err
}

func isNotYet(err error) bool {
	var notYet *outcome.NotYet
	return errors.As(err, &notYet)
}

func TestVanish(t *testing.T) {
	gone := getResult{err: fmt.Errorf("proxy-x: %w", provider.ErrNotFound)}
	running := getResult{state: provider.Running}
	tests := []struct {
		name    string
		answers []getResult
		until   time.Duration // remaining time of a create attempt
		want    string        // the returned state
		notYet  bool
		gets    int
	}{
		{name: "two checks must find no instance", answers: []getResult{gone}, want: wire.StateGone, gets: 2},
		{name: "an instance that is still there is waited for", answers: []getResult{running}, want: wire.StateUnknown, notYet: true, gets: 1},
		{name: "an instance that appears between the checks is not gone", answers: []getResult{gone, running}, want: wire.StateUnknown, notYet: true, gets: 2},
		{name: "absence is not confirmed while a create may be running", answers: []getResult{gone}, until: time.Hour, want: wire.StateUnknown, notYet: true, gets: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := &scriptedProvider{answers: tt.answers}
			a := &proxy.Instances{Provider: p}
			var e wire.Entry
			if tt.until > 0 {
				e.AttemptUntil = time.Now().Add(tt.until)
			}

			seen, err := call(t, a.AwaitDeletion, e)
			if notYet := isNotYet(err); notYet != tt.notYet || seen.State != tt.want || p.calls != tt.gets {
				t.Errorf("state %q, error %v, after %d calls; want %q, not yet %v, %d calls", seen.State, err, p.calls, tt.want, tt.notYet, tt.gets)
			}
		})
	}
}

func TestSettle(t *testing.T) {
	for state, settled := range map[provider.State]bool{
		provider.Provisioning: false, provider.Unknown: false, provider.Running: true, provider.Stopped: true, provider.Halted: true,
	} {
		t.Run(string(state), func(t *testing.T) {
			a := &proxy.Instances{Provider: &scriptedProvider{answers: []getResult{{state: state}}}}

			seen, err := call(t, a.AwaitInstance, wire.Entry{})
			if settled && (err != nil || seen.State != string(state)) || !settled && !isNotYet(err) {
				t.Errorf("state %q, error %v; want settled %v", seen.State, err, settled)
			}
		})
	}
}

func TestPermanentGetAndDeleteErrorsAreRetried(t *testing.T) {
	a := &proxy.Instances{Provider: &scriptedProvider{answers: []getResult{{err: fmt.Errorf("forbidden: %w", provider.ErrPermanent)}}}}
	for name, fn := range map[string]func(context.Context, wire.InstanceInput) (wire.Instance, error){"get": a.Get, "vanish": a.AwaitDeletion, "delete": a.Delete} {
		t.Run(name, func(t *testing.T) {
			if _, err := call(t, fn, wire.Entry{}); !errors.Is(provider.Class(err), provider.ErrTransient) {
				t.Errorf("error = %v, want a transient one", err)
			}
		})
	}
}

// Permission to write one Proxy's status must not allow deleting another Proxy's instance.
func TestEntryOfAnotherProxyCausesNoProviderCall(t *testing.T) {
	p := &scriptedProvider{answers: []getResult{{state: provider.Running}}}
	a := &proxy.Instances{Provider: p}
	others := wire.InstanceInput{Proxy: wire.ProxyRef{UID: "u2"}, Entry: wire.Entry{Name: provider.InstanceName("u1")}}
	for name, want := range map[string]struct {
		call  func(context.Context, wire.InstanceInput) (wire.Instance, error)
		state string
	}{"get": {a.Get, wire.StateGone}, "vanish": {a.AwaitDeletion, wire.StateGone}, "delete": {a.Delete, ""}, "disown": {a.Disown, ""}} {
		seen, err := callAfter(t, want.call, others, time.Time{})
		if err != nil || seen.State != want.state || p.calls > 0 {
			t.Errorf("%s: state %q, error %v, after %d calls of the provider", name, seen.State, err, p.calls)
		}
	}
}

func TestPollsReportPersistentFailures(t *testing.T) {
	refused := getResult{err: fmt.Errorf("dial tcp 10.0.0.1:443: connection refused: %w", provider.ErrTransient)}
	up := getResult{state: provider.Provisioning}
	long, short := time.Now().Add(-2*time.Minute), time.Now().Add(-10*time.Second)
	tests := []struct {
		name     string
		answer   getResult
		quiet    bool
		failing  time.Time
		reported bool
		retried  bool // another attempt follows
	}{
		{name: "a first failure is retried", answer: refused, retried: true},
		{name: "failures for a short time are retried", answer: refused, failing: short, retried: true},
		{name: "lasting failures are reported", answer: refused, failing: long, reported: true},
		{name: "a reported failure is retried", answer: refused, quiet: true, failing: long, retried: true},
		{name: "a backend that answers again ends a quiet step", answer: up, quiet: true},
		{name: "a backend that answers is polled", answer: up, failing: long, retried: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for what, fn := range map[string]func(*proxy.Instances, context.Context, wire.InstanceInput) (wire.Instance, error){
				"settle": (*proxy.Instances).AwaitInstance, "vanish": (*proxy.Instances).AwaitDeletion,
			} {
				a := &proxy.Instances{Provider: &scriptedProvider{answers: []getResult{tt.answer}}}
				poll := func(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) { return fn(a, ctx, in) }
				_, err := callAfter(t, poll, wire.InstanceInput{Quiet: tt.quiet, PollTimeout: time.Minute}, tt.failing)
				var failing *outcome.Failing
				if reported := errors.As(err, &failing); reported != tt.reported || (err != nil && !reported) != tt.retried {
					t.Errorf("%s: %v; want reported %v, retried %v", what, err, tt.reported, tt.retried)
				}
			}
		})
	}
}

func TestWaitReturnsCurrentStateAfterItsTimeout(t *testing.T) {
	p := &scriptedProvider{answers: []getResult{{state: provider.Provisioning}}}
	a := &proxy.Instances{Provider: p}
	p.message = "ImagePullBackOff: no such image"
	for name, tt := range map[string]struct {
		reported string
		wait     func(context.Context, wire.InstanceInput) (wire.Instance, error)
		notYet   bool
		want     wire.Instance
	}{
		"a new message is returned":        {"", a.AwaitInstance, false, wire.Instance{State: wire.StateProvisioning, Message: p.message, Attempt: 1}},
		"a reported message keeps polling": {p.message, a.AwaitInstance, true, wire.Instance{State: wire.StateProvisioning, Message: p.message, Attempt: 1}},
		"a slow deletion is reported":      {"", a.AwaitDeletion, false, wire.Instance{State: wire.StateUnknown, Message: p.message, Attempt: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			seen, err := callAfter(t, tt.wait, wire.InstanceInput{LastMessage: tt.reported, PollTimeout: time.Nanosecond}, time.Time{})
			if diff := cmp.Diff(tt.want, seen); diff != "" || isNotYet(err) != tt.notYet {
				t.Errorf("error %v, seen (-want +got):\n%s", err, diff)
			}
		})
	}
}

type asyncProvider struct {
	scriptedProvider
	pending bool
	err     error
}

func (l *asyncProvider) CreatePending(context.Context, provider.ID) (bool, error) {
	return l.pending, l.err
}

func TestVanishWaitsForPendingInsert(t *testing.T) {
	for _, p := range []*asyncProvider{{pending: true}, {err: provider.ErrTransient}, {}} {
		p.answers = []getResult{{err: provider.ErrNotFound}}

		seen, err := call(t, (&proxy.Instances{Provider: p}).AwaitDeletion, wire.Entry{})
		if gone, want := seen.State == wire.StateGone, !p.pending && p.err == nil; gone != want {
			t.Errorf("pending %t, error %v: got %+v, %v", p.pending, p.err, seen, err)
		}
	}
}

type lateProvider struct{ scriptedProvider }

func (*lateProvider) VisibilityDelay() time.Duration { return time.Hour }

func TestVanishWaitsForAHiddenInstanceOnlyAfterALostCreate(t *testing.T) {
	for attemptUntil, want := range map[time.Time]bool{{}: true, time.Now().Add(-time.Minute): false, time.Now().Add(-2 * time.Hour): true} {
		p := &lateProvider{}
		p.answers = []getResult{{err: provider.ErrNotFound}}

		seen, err := call(t, (&proxy.Instances{Provider: p}).AwaitDeletion, wire.Entry{AttemptUntil: attemptUntil})
		if gone := seen.State == wire.StateGone; gone != want {
			t.Errorf("attempt until %s: gone = %t, %v, want %t", attemptUntil, gone, err, want)
		}
	}
}

func TestVanishWaitsForTheFenceOnTemporalsClock(t *testing.T) {
	const ahead = 10 * time.Minute

	a := &proxy.Instances{Provider: &scriptedProvider{answers: []getResult{{err: provider.ErrNotFound}}}}
	vanish := func(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
		return a.AwaitDeletion(heartbeat.WithSkew(ctx, ahead), in)
	}

	// The fence has passed on the worker's clock, but a Create may still run for 5 minutes.
	seen, err := call(t, vanish, wire.Entry{AttemptUntil: time.Now().Add(5*time.Minute - ahead)})
	if _, waits := errors.AsType[*outcome.NotYet](err); !waits {
		t.Errorf("Vanish = %+v, %v; want it to wait", seen, err)
	}
}

func TestOnlyALastingSkewIsReported(t *testing.T) {
	var meter heartbeat.SkewMeter

	start := time.Unix(1_800_000_000, 0)

	for _, step := range []struct {
		at, ahead time.Duration
		want      string
	}{
		{0, 70 * time.Second, ""}, // two tasks that have waited for a frozen worker
		{time.Millisecond, 70 * time.Second, ""},
		{time.Second, 0, ""},
		{time.Minute, 70 * time.Second, ""},
		{2 * time.Minute, 70 * time.Second, "its clock is 1m10s ahead of Temporal's"},
		{3 * time.Minute, -time.Minute, "its clock is 1m0s behind Temporal's"},
		{4 * time.Minute, 5 * time.Second, ""},
	} {
		meter.Record(start.Add(step.at), step.ahead)

		if got, _, _ := strings.Cut(meter.Warning(), ","); got != step.want {
			t.Errorf("after %s, the warning is %q, want %q", step.at, got, step.want)
		}
	}
}
