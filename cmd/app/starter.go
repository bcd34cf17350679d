package app

import (
	"context"
	"errors"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/manager"

	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/runs"
)

func (r *runner) addStarter(ctx context.Context) error {
	limitHeapGrowth()
	signaller := &starter.Signaller{Temporal: r.temporal}
	schedules := &starter.Schedules{Temporal: r.temporal, Every: r.sweeps.every, Log: r.log}

	heartbeat := manager.RunnableFunc(r.heartbeat(attention.Starter, schedules.Warning)) // only the leader runs it
	if err := errors.Join(r.addTimeline(), r.addMonitor(signaller, r.notify), r.mgr.Add(heartbeat), r.addRetention()); err != nil {
		return err
	}
	if r.manager.managesProxies() {
		if err := r.mgr.Add(r.watchPools(signaller)); err != nil {
			return err
		}
		if err := starter.AddProxies(ctx, r.mgr, signaller); err != nil {
			return err
		}
	}
	if r.manager.managesAddons() {
		if err := r.addAddonMetrics(ctx); err != nil {
			return err
		}
		if err := starter.AddGitSyncs(r.mgr, signaller, r.log); err != nil {
			return err
		}
		if err := starter.AddAddons(ctx, r.mgr, signaller); err != nil {
			return err
		}
	}

	return r.addSchedules(schedules)
}

// addRetention makes the elected starter maintain the workflow history, if --temporal-retention is set.
func (r *runner) addRetention() error {
	switch {
	case r.retention < 0:
		return fmt.Errorf("--temporal-retention %s is negative", r.retention)
	case r.retention == 0:
		return nil
	}

	return r.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		runs.History{Temporal: r.temporal.WorkflowService(), Namespace: r.temporalOptions.Namespace}.Maintain(ctx, r.retention, r.log)

		return nil
	}))
}
