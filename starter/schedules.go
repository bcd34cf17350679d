package starter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"strings"
	"time"

	"go.temporal.io/api/serviceerror"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/temporal/wire"
)

const (
	// resyncInterval is how often the Schedules are reconciled, which reverts manual edits.
	resyncInterval = 10 * time.Minute
	// lossCheckInterval is how often the Schedules are read, to detect that one is paused or gone.
	lossCheckInterval = 15 * time.Second
)

// syncBackoff is the delay after a failure to reconcile the Schedules.
var syncBackoff = wait.Backoff{Duration: time.Second, Factor: 2, Cap: time.Minute, Steps: math.MaxInt}

// The memo entry that marks the Schedules that Fairlead may update and delete.
const (
	memoOwnerKey = "keeper"
	memoOwner    = "fairlead"
)

// Providers lists the names in the providers file, and reports changes to it.
type Providers interface {
	Names() []string
	Changed() <-chan struct{}
}

// Schedules maintains the Temporal Schedules that start the sweeps, which are periodic checks for changes that
// produce no event. There is one sweep for each provider, one for the Kubernetes objects and one for the add-ons.
// Schedules runs only in the elected replica.
type Schedules struct {
	Temporal temporalclient.Client
	// Providers supplies the providers to sweep. Nil disables the provider sweeps and the object sweep.
	Providers Providers
	// Every is the time between two sweeps of one provider.
	Every time.Duration
	// AddonsEvery is the time between two sweeps of the add-ons. Zero disables the add-on sweep.
	AddonsEvery time.Duration
	Log         *slog.Logger

	// known holds the IDs of the Schedules that this process has reconciled. Temporal's list of Schedules can omit
	// a recently created one, so deleteOthers checks these IDs as well.
	known map[string]bool
	// stopped is what inspect has found.
	stopped stoppedSweeps
}

// NeedLeaderElection makes the manager run Start only in the elected replica.
func (s *Schedules) NeedLeaderElection() bool { return true }

// Start reconciles the Schedules until ctx is canceled.
func (s *Schedules) Start(ctx context.Context) error {
	var changed <-chan struct{}
	if s.Providers != nil {
		changed = s.Providers.Changed()
	}

	for backoff := syncBackoff; ctx.Err() == nil; {
		again := resyncInterval
		if err := s.sync(ctx); err == nil {
			backoff = syncBackoff
		} else if ctx.Err() == nil {
			again = backoff.Step()
			s.Log.Warn("failed to reconcile the sweep Schedules; retrying", "in", again, "error", err)
		}
		s.wait(ctx, changed, time.After(again))
	}
	return nil
}

// wait returns when the next sync is due, the providers file changes, a Schedule is missing, or ctx is
// canceled.
func (s *Schedules) wait(ctx context.Context, changed <-chan struct{}, due <-chan time.Time) {
	for {
		select {
		case <-ctx.Done():
		case <-changed:
		case <-due:
		case <-time.After(lossCheckInterval):
			if missing := s.inspect(ctx); !missing {
				continue
			}
		}
		return
	}
}

// sync creates, updates and deletes Schedules, continuing past individual failures.
func (s *Schedules) sync(ctx context.Context) error {
	if s.known == nil {
		s.known = map[string]bool{}
	}
	wanted := map[string]bool{}
	var problems []error
	for _, o := range s.desired() {
		wanted[o.ID] = true
		if err := s.ensure(ctx, o); err != nil {
			problems = append(problems, fmt.Errorf("reconcile Schedule %s: %w", o.ID, err))
			continue
		}
		s.known[o.ID] = true
	}
	return errors.Join(append(problems, s.deleteOthers(ctx, wanted))...)
}

// ensure creates or updates one Schedule, preserving its paused state and note.
func (s *Schedules) ensure(ctx context.Context, o temporalclient.ScheduleOptions) error {
	client := s.Temporal.ScheduleClient()
	updated := false
	err := client.GetHandle(ctx, o.ID).Update(ctx, temporalclient.ScheduleUpdateOptions{
		DoUpdate: func(in temporalclient.ScheduleUpdateInput) (*temporalclient.ScheduleUpdate, error) {
			if !ownedByFairlead(in.Description.Memo) {
				return nil, errors.New("not created by Fairlead: delete it, or use another Temporal namespace (--temporal-namespace)")
			}
			actual := in.Description.Schedule
			if sameSchedule(actual, o) {
				return nil, temporal.ErrSkipScheduleUpdate
			}
			updated = true
			return &temporalclient.ScheduleUpdate{Schedule: &temporalclient.Schedule{
				Action: o.Action, Spec: &o.Spec, State: actual.State,
				Policy: &temporalclient.SchedulePolicies{Overlap: o.Overlap, CatchupWindow: o.CatchupWindow},
			}}, nil
		},
	})
	var notFound *serviceerror.NotFound
	if errors.As(err, &notFound) {
		if _, err = client.Create(ctx, o); err == nil {
			s.Log.Info("created a Schedule", "schedule", o.ID)
		}
		return err
	}
	if err == nil && updated {
		s.Log.Info("updated a Schedule", "schedule", o.ID)
	}
	return err
}

// deleteOthers deletes Fairlead's Schedules that are no longer wanted.
func (s *Schedules) deleteOthers(ctx context.Context, wanted map[string]bool) error {
	ours, err := s.list(ctx)
	maps.Copy(ours, s.known)
	problems := []error{err}
	for id := range ours {
		if wanted[id] {
			continue
		}
		err := s.Temporal.ScheduleClient().GetHandle(ctx, id).Delete(ctx)
		var notFound *serviceerror.NotFound
		if err != nil && !errors.As(err, &notFound) {
			problems = append(problems, fmt.Errorf("delete Schedule %s: %w", id, err))
			continue
		}
		delete(s.known, id)
		if err == nil {
			s.Log.Info("deleted the Schedule of a provider that is no longer in the providers file", "schedule", id)
		}
	}
	return errors.Join(problems...)
}

// list returns the IDs of the Fairlead Schedules that this starter manages. On error, it returns those listed
// so far.
func (s *Schedules) list(ctx context.Context) (map[string]bool, error) {
	ours := map[string]bool{}
	all, err := s.Temporal.ScheduleClient().List(ctx, temporalclient.ScheduleListOptions{})
	if err != nil {
		return ours, fmt.Errorf("list Schedules: %w", err)
	}
	for all.HasNext() {
		e, err := all.Next()
		if err != nil {
			return ours, fmt.Errorf("list Schedules: %w", err)
		}
		if strings.HasPrefix(e.ID, wire.SweepPrefix) && s.manages(e.ID) && ownedByFairlead(e.Memo) {
			ours[e.ID] = true
		}
	}
	return ours, nil
}
