package app

import (
	"context"
	"errors"

	"example.com/fairlead/starter"
)

func (r *runner) addStarter(ctx context.Context) error {
	signaller := &starter.Signaller{Temporal: r.temporal}
	if err := errors.Join(r.addTimeline(), r.addMonitor(signaller, r.notify)); err != nil {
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
	return r.addSchedules()
}
