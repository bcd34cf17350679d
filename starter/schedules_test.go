package starter_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	temporalclient "go.temporal.io/sdk/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
)

// providersFile fakes a providers file that a test edits.
type providersFile struct {
	mu      sync.Mutex
	names   []string
	changed chan struct{}
}

func newProvidersFile(names ...string) *providersFile {
	return &providersFile{names: names, changed: make(chan struct{}, 1)}
}

func (f *providersFile) Names() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.names
}

func (f *providersFile) Changed() <-chan struct{} { return f.changed }

func (f *providersFile) edit(names ...string) {
	f.mu.Lock()
	f.names = names
	f.mu.Unlock()
	f.changed <- struct{}{}
}

// namespace is a Temporal namespace whose Schedules a test inspects.
type namespace struct {
	t *testing.T
	temporalclient.Client
}

func newNamespace(t *testing.T) *namespace {
	t.Helper()
	return &namespace{t, localtest.TemporalClient(t)}
}

// runForProviders runs Schedules without add-ons until stop is called.
func (c *namespace) runForProviders(f *providersFile, every time.Duration) (stop func()) {
	return c.start(&starter.Schedules{Providers: f, Every: every})
}

func (c *namespace) start(s *starter.Schedules) (stop func()) {
	s.Temporal, s.Log = c.Client, localtest.Quiet()
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Start(ctx) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			c.t.Errorf("it ended with %v", err)
		}
	}
}

func (c *namespace) handle(id string) temporalclient.ScheduleHandle {
	return c.ScheduleClient().GetHandle(c.t.Context(), id)
}

// describe returns nil if the Schedule does not exist.
func (c *namespace) describe(id string) *temporalclient.ScheduleDescription {
	c.t.Helper()
	d, err := c.handle(id).Describe(c.t.Context())
	var notFound *serviceerror.NotFound
	if errors.As(err, &notFound) {
		return nil
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return d
}

func (c *namespace) awaitExists(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		eventually.Until(c.t, id+" exists", func() bool { return c.describe(id) != nil })
	}
}

// awaitListed waits until the Schedule appears in Temporal's list of Schedules, which can lag.
func (c *namespace) awaitListed(id string) {
	c.t.Helper()
	eventually.Until(c.t, id+" is listed", func() bool {
		all, err := c.ScheduleClient().List(c.t.Context(), temporalclient.ScheduleListOptions{})
		for err == nil && all.HasNext() {
			var e *temporalclient.ScheduleListEntry
			if e, err = all.Next(); err == nil && e.ID == id {
				return true
			}
		}
		return false
	})
}

// createForeign creates a Schedule that Fairlead does not own.
func (c *namespace) createForeign(id string) {
	c.t.Helper()
	_, err := c.ScheduleClient().Create(c.t.Context(), temporalclient.ScheduleOptions{
		ID: id, Action: &temporalclient.ScheduleWorkflowAction{ID: id, Workflow: "Other", TaskQueue: "other"},
		Spec: temporalclient.ScheduleSpec{Intervals: []temporalclient.ScheduleIntervalSpec{{Every: time.Hour}}},
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestSchedulesAreCreated(t *testing.T) {
	t.Parallel()
	c := newNamespace(t)
	stop := c.runForProviders(newProvidersFile("kvm", "gcp"), time.Minute)
	defer stop()
	c.awaitExists("sweep/kvm", "sweep/gcp", "sweep/objects")
	offsets := map[time.Duration]bool{}
	for _, id := range []string{"sweep/kvm", "sweep/gcp", "sweep/objects"} {
		d := c.describe(id)
		spec := d.Schedule.Spec.Intervals
		if len(spec) != 1 || spec[0].Every != time.Minute || spec[0].Offset < 0 || spec[0].Offset >= time.Minute {
			t.Errorf("%s: intervals %+v", id, spec)
		}
		offsets[spec[0].Offset] = true
		want := temporalclient.SchedulePolicies{Overlap: enumspb.SCHEDULE_OVERLAP_POLICY_SKIP, CatchupWindow: time.Minute}
		if diff := cmp.Diff(want, *d.Schedule.Policy); diff != "" {
			t.Errorf("%s: policies (-want +got):\n%s", id, diff)
		}
		a := d.Schedule.Action.(*temporalclient.ScheduleWorkflowAction)
		workflow := map[bool]string{true: wire.WorkflowObjectSweep, false: wire.WorkflowSweep}[id == "sweep/objects"]
		if a.ID != id || a.TaskQueue != wire.QueueMain || a.Workflow != workflow || a.WorkflowRunTimeout <= 0 {
			t.Errorf("%s: action %+v", id, a)
		}
		eventually.Until(t, id+" runs at once", func() bool { return c.describe(id).Info.NumActions > 0 })
	}
	if len(offsets) < 2 {
		t.Error("they all fire at the same time")
	}
}

func TestSchedulesFollowTheProvidersFile(t *testing.T) {
	t.Parallel()
	c := newNamespace(t)
	c.createForeign("sweep/of-somebody-else")
	c.createForeign("other")
	f := newProvidersFile("kvm", "gcp")
	stop := c.runForProviders(f, time.Minute)
	c.awaitExists("sweep/kvm", "sweep/gcp", "sweep/objects")

	t.Run("a removed provider's Schedule is deleted, and others remain", func(t *testing.T) {
		f.edit("kvm", "new")
		c.awaitExists("sweep/new")
		c.awaitListed("sweep/new") // a restarted starter finds obsolete Schedules only in the list
		eventually.Until(t, "sweep/gcp is deleted", func() bool { return c.describe("sweep/gcp") == nil })
		c.awaitExists("sweep/kvm", "sweep/objects", "sweep/of-somebody-else", "other")
	})
	t.Run("a restored provider's Schedule is recreated", func(t *testing.T) {
		f.edit("kvm", "new", "gcp")
		c.awaitExists("sweep/gcp")
	})
	t.Run("a foreign Schedule is not adopted and blocks no other", func(t *testing.T) {
		f.edit("kvm", "of-somebody-else", "zoo")
		c.awaitExists("sweep/zoo")
		eventually.Until(t, "sweep/gcp is deleted", func() bool { return c.describe("sweep/gcp") == nil })
		if a := c.describe("sweep/of-somebody-else").Schedule.Action.(*temporalclient.ScheduleWorkflowAction); a.Workflow != "Other" {
			t.Errorf("it starts %v now", a.Workflow)
		}
	})
	stop()

	t.Run("a restart repairs only the Schedules that differ", func(t *testing.T) {
		before := c.describe("sweep/zoo")
		if err := c.handle("sweep/kvm").Delete(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer c.runForProviders(newProvidersFile("kvm", "zoo"), time.Minute)()
		c.awaitExists("sweep/kvm")
		eventually.Until(t, "sweep/new is deleted", func() bool { return c.describe("sweep/new") == nil }) // deleting is the last step of a sync
		if after := c.describe("sweep/zoo"); !after.Info.LastUpdateAt.Equal(before.Info.LastUpdateAt) {
			t.Errorf("sweep/zoo was updated at %s", after.Info.LastUpdateAt)
		}
	})
	t.Run("another interval updates, and a pause stays", func(t *testing.T) {
		if err := c.handle("sweep/zoo").Pause(t.Context(), temporalclient.SchedulePauseOptions{Note: "a person's"}); err != nil {
			t.Fatal(err)
		}
		defer c.runForProviders(newProvidersFile("kvm", "zoo"), 5*time.Minute)()
		eventually.Until(t, "sweep/zoo is every 5 min", func() bool { return c.describe("sweep/zoo").Schedule.Spec.Intervals[0].Every == 5*time.Minute })
		if s := c.describe("sweep/zoo").Schedule.State; !s.Paused || s.Note != "a person's" {
			t.Errorf("its state is %+v", s)
		}
		if every := c.describe("sweep/objects").Schedule.Spec.Intervals[0].Every; every != time.Minute {
			t.Errorf("objects are swept every %s", every)
		}
	})
}

func TestAddonAndProxyStartersManageOnlyTheirOwnSchedules(t *testing.T) {
	t.Parallel()
	c := newNamespace(t)
	stop := c.start(&starter.Schedules{AddonsEvery: 5 * time.Minute})
	c.awaitExists("sweep/addons")
	stop()
	d := c.describe("sweep/addons")
	a := d.Schedule.Action.(*temporalclient.ScheduleWorkflowAction)
	if a.TaskQueue != wire.QueueAddons || a.Workflow != wire.WorkflowAddonSweep || d.Schedule.Spec.Intervals[0].Every != 5*time.Minute {
		t.Errorf("every %s it runs %v on %s", d.Schedule.Spec.Intervals[0].Every, a.Workflow, a.TaskQueue)
	}
	if c.describe("sweep/objects") != nil {
		t.Error("an add-on starter created sweep/objects")
	}

	stop = c.runForProviders(newProvidersFile("kvm", "old"), time.Minute)
	c.awaitExists("sweep/objects", "sweep/kvm", "sweep/old")
	stop()
	c.awaitListed("sweep/old")
	stop = c.runForProviders(newProvidersFile("kvm"), time.Minute)
	eventually.Until(t, "sweep/old is deleted", func() bool { return c.describe("sweep/old") == nil }) // deleting is the last step of a sync
	stop()
	c.awaitExists("sweep/addons")

	if err := c.handle("sweep/addons").Delete(t.Context()); err != nil {
		t.Fatal(err)
	}
	stop = c.start(&starter.Schedules{AddonsEvery: time.Hour})
	c.awaitExists("sweep/addons")
	stop()
	c.awaitExists("sweep/objects", "sweep/kvm")

	defer c.start(&starter.Schedules{Providers: newProvidersFile("kvm"), Every: time.Minute, AddonsEvery: time.Hour})()
	c.awaitExists("sweep/addons", "sweep/objects", "sweep/kvm")
}

// TestManualScheduleEditsAreReverted checks that a manual edit of each field is reverted.
func TestManualScheduleEditsAreReverted(t *testing.T) {
	t.Parallel()
	c := newNamespace(t)
	edits := map[string]func(*temporalclient.Schedule, *temporalclient.ScheduleWorkflowAction){
		"interval": func(s *temporalclient.Schedule, _ *temporalclient.ScheduleWorkflowAction) {
			s.Spec.Intervals = []temporalclient.ScheduleIntervalSpec{{Every: time.Hour}}
		},
		"policy": func(s *temporalclient.Schedule, _ *temporalclient.ScheduleWorkflowAction) {
			s.Policy.CatchupWindow = time.Hour
		},
		"queue":   func(_ *temporalclient.Schedule, a *temporalclient.ScheduleWorkflowAction) { a.TaskQueue = "other" },
		"timeout": func(_ *temporalclient.Schedule, a *temporalclient.ScheduleWorkflowAction) { a.WorkflowRunTimeout = 0 },
		"input": func(_ *temporalclient.Schedule, a *temporalclient.ScheduleWorkflowAction) {
			a.Args = []any{wire.SweepInput{Provider: "other"}}
		},
	}
	stop := c.runForProviders(newProvidersFile("kvm"), time.Minute)
	c.awaitExists("sweep/kvm")
	stop()
	want := scheduleFields(c.describe("sweep/kvm"))
	for name, edit := range edits {
		t.Run(name, func(t *testing.T) {
			err := c.handle("sweep/kvm").Update(t.Context(), temporalclient.ScheduleUpdateOptions{
				DoUpdate: func(in temporalclient.ScheduleUpdateInput) (*temporalclient.ScheduleUpdate, error) {
					s := in.Description.Schedule
					edit(&s, s.Action.(*temporalclient.ScheduleWorkflowAction))
					return &temporalclient.ScheduleUpdate{Schedule: &s}, nil
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			eventually.Until(t, "it is edited", func() bool { return scheduleFields(c.describe("sweep/kvm")) != want })
			defer c.runForProviders(newProvidersFile("kvm"), time.Minute)()
			eventually.Until(t, "the edit is reverted", func() bool { return scheduleFields(c.describe("sweep/kvm")) == want })
		})
	}
}

func scheduleFields(d *temporalclient.ScheduleDescription) string {
	a := d.Schedule.Action.(*temporalclient.ScheduleWorkflowAction)
	return fmt.Sprint(d.Schedule.Spec.Intervals, *d.Schedule.Policy, a.ID, a.Workflow, a.TaskQueue, a.WorkflowRunTimeout, a.StaticSummary, a.Args)
}

func TestPausedAndDeletedSchedulesAreReported(t *testing.T) {
	t.Parallel()

	c := newNamespace(t)
	s := &starter.Schedules{Providers: newProvidersFile("gcp"), Every: time.Hour, AddonsEvery: time.Hour}

	defer c.start(s)()

	c.awaitExists("sweep/objects", "sweep/gcp", "sweep/addons")
	eventually.Until(t, "sweep/gcp has run", func() bool { return c.describe("sweep/gcp").Info.NumActions > 0 })

	if err := errors.Join(c.handle("sweep/addons").Pause(t.Context(), temporalclient.SchedulePauseOptions{}), c.handle("sweep/gcp").Delete(t.Context())); err != nil {
		t.Fatal(err)
	}

	eventually.Sees(t, "the warning names both", time.Minute, func() (bool, string) {
		warning := s.Warning()

		return strings.Contains(warning, "sweep/addons is paused") && strings.Contains(warning, "sweep/gcp was deleted"), warning
	})
	c.awaitExists("sweep/gcp")
}

func TestTheDeletionOfTheOnlyScheduleIsReported(t *testing.T) {
	t.Parallel()

	c := newNamespace(t)
	s := &starter.Schedules{AddonsEvery: time.Hour}

	defer c.start(s)()

	c.awaitExists("sweep/addons")
	eventually.Until(t, "it has run", func() bool { return c.describe("sweep/addons").Info.NumActions > 0 })

	if err := c.handle("sweep/addons").Delete(t.Context()); err != nil {
		t.Fatal(err)
	}

	eventually.Sees(t, "the warning names it", time.Minute, func() (bool, string) {
		return strings.Contains(s.Warning(), "sweep/addons was deleted"), s.Warning()
	})
}
