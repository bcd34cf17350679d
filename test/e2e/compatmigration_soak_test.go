//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

const (
	// migrationTimeout covers the 70 s before a busy run is restarted, and the minute in which a pool's workflow starts again.
	migrationTimeout = 4 * time.Minute
	// fleetTimeout limits a step that involves every workflow of the fleet.
	fleetTimeout = 15 * time.Minute

	runningProxies    = `WorkflowType = "Proxy" AND ExecutionStatus = "Running"`
	terminatedProxies = `WorkflowType = "Proxy" AND ExecutionStatus = "Terminated"`
)

// TestSoakCompatLeasesContinueDuringMigration upgrades a fleet of parked workflows that must all be restarted. It
// acquires leases throughout, and logs how long the migration takes.
func TestSoakCompatLeasesContinueDuringMigration(t *testing.T) {
	t.Parallel()
	compat.Only(compat.V0100).Run(t, migrateFleetFrom)
}

func migrateFleetFrom(t *testing.T, release compat.Release) {
	size := testutil.PickSize(200, 1000)
	s := newStackFor(t, release)
	s.start()
	s.createParkedFleet(size)

	// The Ready condition's time shows whether a proxy was withdrawn in between.
	const identity = `{.metadata.uid},{.status.phase},{.status.conditions[?(@.type=="Ready")].lastTransitionTime}`

	before := s.members("fleet", identity)
	s.stop()

	s.program = program
	s.start()

	temporal := s.temporal()
	first, _ := s.acquire(`{"ttlSeconds":900}`)
	leasing := time.Now()

	var (
		granted int
		slowest time.Duration
	)

	eventually.Sees(t, "every workflow is restarted", fleetTimeout, func() (bool, string) {
		slowest = max(slowest, s.timeLease())
		granted++

		terminated := s.countRuns(temporal, terminatedProxies)
		running := s.countRuns(temporal, runningProxies)

		return terminated >= size && running == size, fmt.Sprintf("%d terminated, %d running", terminated, running)
	})

	// A restarted run reads its object, and may write its status.
	for _, id := range s.proxyWorkflows() {
		compat.AwaitParked(t, temporal, id)
		slowest = max(slowest, s.timeLease())
		granted++
	}

	ended := s.terminationTimes(temporal)
	if len(ended) != size {
		t.Fatalf("%d runs were terminated, want %d", len(ended), size)
	}

	if !leasing.Before(ended[size-1]) {
		t.Errorf("the first lease was granted at %s, want it before the last restart at %s", leasing, ended[size-1])
	}

	t.Logf("restarted %d workflows in %s, and all were parked again after %s; the slowest of %d leases took %s",
		size, ended[size-1].Sub(ended[0]).Round(time.Second), time.Since(ended[0]).Round(time.Second), granted, slowest.Round(time.Millisecond))

	if after := s.members("fleet", identity); !slices.Equal(before, after) {
		t.Errorf("the migration changed the proxies from %v to %v", before, after)
	}

	s.release(first)

	entries := s.awaitMigration()
	if want := fmt.Sprintf("restarted %d workflows", size); len(entries) != 1 || !strings.Contains(entries[0].Message, want) {
		t.Errorf("timeline = %+v, want one entry that says %q", entries, want)
	}
}

// createParkedFleet imports a list whose entries differ only in their logins, and waits until each has a parked workflow.
func (s *stack) createParkedFleet(size int) {
	address := startProxy(s.t).Host

	var list []string

	for i := range size {
		list = append(list, fmt.Sprintf("%s:user-%d:password", address, i))
	}

	s.importWithRelease("fleet", list...)

	// The members of a long list can be leased before their workflows start.
	eventually.Within(s.t, "every member is Ready", fleetTimeout, func() bool {
		phases := s.members("fleet", "{.status.phase}")

		return slices.Equal(phases, slices.Repeat([]string{string(crawl.PhaseReady)}, size))
	})

	temporal := s.temporal()
	for _, id := range s.proxyWorkflows() {
		compat.AwaitParked(s.t, temporal, id)
	}
}

func (s *stack) proxyWorkflows() (ids []string) {
	var proxies crawl.ProxyList

	if err := s.client().List(s.t.Context(), &proxies); err != nil {
		s.t.Fatal(err)
	}

	for _, p := range proxies.Items {
		ids = append(ids, wire.ProxyID(wire.ProxyRef{Namespace: p.Namespace, Name: p.Name, UID: string(p.UID)}))
	}

	return ids
}

// timeLease acquires a lease without a retry, releases it, and returns how long the grant took.
func (s *stack) timeLease() time.Duration {
	s.t.Helper()

	var lease struct{ LeaseID, Message string }

	start := time.Now()

	if code := s.call(http.MethodPost, "/v1/leases", `{}`, &lease); code != http.StatusCreated {
		s.t.Fatalf("a lease request during the migration returned %d: %+v", code, lease)
	}

	took := time.Since(start)
	s.release(lease.LeaseID)

	return took
}

func (s *stack) countRuns(temporal temporalclient.Client, query string) int {
	counted, err := temporal.CountWorkflow(s.t.Context(), &workflowservice.CountWorkflowExecutionsRequest{Query: query})
	if err != nil {
		s.t.Fatal(err)
	}

	return int(counted.GetCount())
}

// terminationTimes returns when each run of a Proxy was terminated, in order.
func (s *stack) terminationTimes(temporal temporalclient.Client) (times []time.Time) {
	request := &workflowservice.ListWorkflowExecutionsRequest{Query: terminatedProxies}

	for {
		page, err := temporal.ListWorkflow(s.t.Context(), request)
		if err != nil {
			s.t.Fatal(err)
		}

		for _, run := range page.GetExecutions() {
			times = append(times, run.GetCloseTime().AsTime())
		}

		request.NextPageToken = page.GetNextPageToken()
		if len(request.NextPageToken) == 0 {
			return slices.SortedFunc(slices.Values(times), time.Time.Compare)
		}
	}
}

// awaitMigration waits until the timeline reports that workflows were restarted, and returns those entries.
func (s *stack) awaitMigration() []client.Activity {
	s.t.Helper()

	var page client.ActivityPage

	eventually.Within(s.t, "the timeline reports the migration", migrationTimeout, func() bool {
		s.call(http.MethodGet, "/v1/activity?q=restarted", "", &page)

		return len(page.Entries) > 0
	})

	return page.Entries
}
