package app_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/conn"
)

func TestStatesFollowTheHeartbeats(t *testing.T) {
	cluster, now := fake.NewClientBuilder().Build(), time.Unix(1_800_000_000, 0)
	clock := func() time.Time { return now }
	leases := map[string][]client.ObjectKey{attention.Workers: {{Namespace: "system", Name: "w"}}, attention.Starter: {{Namespace: "system", Name: "s"}}}
	var temporalErr error
	checker := &attention.ComponentChecker{Client: cluster, Leases: leases, Now: clock, Started: now, Temporal: func(context.Context) error { return temporalErr }}
	beat := func(component, identity string, problem error) {
		h := attention.Heartbeat{Client: cluster, Leases: leases[component], Identity: identity, Now: clock, Temporal: func(context.Context) error { return problem }}
		if err := h.Beat(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	// The order is Temporal, workers, starter, prober, gateways.
	want := func(states, stalled string) {
		t.Helper()
		now = now.Add(15 * time.Second)
		components := checker.Components(t.Context())
		var got []string
		for _, c := range components {
			got = append(got, c.State)
		}

		reason, _, _ := strings.Cut(attention.Stalled(components), ".")
		if strings.Join(got, " ") != states || reason != stalled {
			t.Errorf("got %+v and %q, want %s and %q", components, reason, states, stalled)
		}
	}
	want("Up Unknown Unknown NotConfigured NotConfigured", "") // the first heartbeats are not yet due
	want("Up Unknown Unknown NotConfigured NotConfigured", "Changes may be stalled: the state of the starter is unknown")

	refused := errors.New("connection refused")
	beat(attention.Starter, "s", nil)
	beat(attention.Workers, "a", nil)
	beat(attention.Workers, "b", refused)
	want("Up Up Up NotConfigured NotConfigured", "")

	beat(attention.Workers, "a", nil)
	want("Up Up Down NotConfigured NotConfigured", "Changes are stalled: the starter is down")

	beat(attention.Starter, "s", nil)
	beat(attention.Workers, "a", refused)
	want("Up Down Up NotConfigured NotConfigured", "Changes are stalled: the workers are down")

	// Temporal still answers the API when its disk is full.
	beat(attention.Starter, "s", conn.ErrWritesFail)
	beat(attention.Workers, "a", nil)
	want("Down Up Up NotConfigured NotConfigured", "Changes are stalled: Temporal is unreachable")

	temporalErr = refused
	beat(attention.Starter, "s", refused)
	beat(attention.Workers, "a", refused)
	want("Down Up Up NotConfigured NotConfigured", "Changes are stalled: Temporal is unreachable")

	gateway, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	checker.GatewayAddress = gateway.Addr().String()
	want("Down Down Down NotConfigured Up", "Changes are stalled: Temporal is unreachable")
	if err := gateway.Close(); err != nil {
		t.Fatal(err)
	}
	want("Down Down Down NotConfigured Down", "Changes are stalled: Temporal is unreachable")

	temporalErr = nil

	alone := attention.Heartbeat{Client: cluster, Leases: leases[attention.Workers], Identity: "a", Now: clock, Seldom: true}
	if err := alone.Beat(t.Context()); err != nil {
		t.Fatal(err)
	}
	now = now.Add(4 * time.Minute)
	want("Up Up Down NotConfigured Down", "Changes are stalled: the starter is down")
	now = now.Add(time.Minute)
	want("Up Down Down NotConfigured Down", "Changes are stalled: the workers are down")
}

func TestTheWorkersHeartbeatReportsTheProvidersFile(t *testing.T) {
	cluster := fake.NewClientBuilder().Build()
	leases := map[string][]client.ObjectKey{attention.Workers: {{Namespace: "system", Name: "w"}}}

	for want, problem := range map[string]error{"Up": nil, "Down": errors.New(`unknown field "imag"`)} {
		h := attention.Heartbeat{Client: cluster, Leases: leases[attention.Workers], Now: time.Now, Providers: func() error { return problem }}
		if err := h.Beat(t.Context()); err != nil {
			t.Fatal(err)
		}

		checker := &attention.ComponentChecker{Client: cluster, Leases: leases, Now: time.Now, Temporal: func(context.Context) error { return nil }}
		components := checker.Components(t.Context())

		got := components[len(components)-1]
		if got.Name != attention.ProvidersFile || got.State != want || strings.Contains(got.Message, "imag") != (problem != nil) {
			t.Errorf("got %+v, want providers-file %s", got, want)
		}
	}
}

func TestTheWarningOfOneWorkerOutlastsTheHeartbeatsOfOthers(t *testing.T) {
	cluster := fake.NewClientBuilder().Build()
	leases := map[string][]client.ObjectKey{attention.Workers: {{Namespace: "system", Name: "w"}}}
	now := time.Unix(1_800_000_000, 0)
	clock := func() time.Time { return now }
	warning := "its clock is 1h0m0s ahead"

	skewed := &attention.Heartbeat{Client: cluster, Leases: leases[attention.Workers], Identity: "a", Now: func() time.Time { return now.Add(time.Hour) }, Warning: func() string { return warning }}
	healthy := &attention.Heartbeat{Client: cluster, Leases: leases[attention.Workers], Identity: "b", Now: clock}
	checker := &attention.ComponentChecker{Client: cluster, Leases: leases, Now: clock, Temporal: func(context.Context) error { return nil }}

	// expect runs 40 s of heartbeats, and checks what needs attention then.
	expect := func(want string, replicas ...*attention.Heartbeat) {
		t.Helper()

		for range 8 {
			now = now.Add(5 * time.Second)

			for _, h := range replicas {
				if err := h.Beat(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}

		seen := attention.NewObservation()
		seen.AddComponents(checker.Components(t.Context()))

		got := ""
		for _, item := range attention.List(seen) {
			got += item.Severity + " " + item.Type + " " + item.Message
		}

		if got != want {
			t.Errorf("the list has %q, want %q", got, want)
		}
	}

	listed := api.SeverityWarning + " clock-skew a: " + warning

	expect(listed, skewed, healthy)
	expect("", healthy) // the skewed replica is gone
	expect(listed, skewed, healthy)

	warning = ""

	expect("", skewed, healthy)
}
