package app

import (
	"context"
	"errors"

	"example.com/fairlead/starter"
)

func (p *runner) addStarter(ctx context.Context) error {
	signaller := &starter.Signaller{Temporal: p.temporal}
	if err := errors.Join(p.addTimeline(), p.addMonitor(signaller, p.notify)); err != nil {
		return err
	}
	if p.manager.managesProxies() {
		if err := p.mgr.Add(p.watchPools(signaller)); err != nil {
			return err
		}
		if err := starter.AddProxies(ctx, p.mgr, signaller); err != nil {
			return err
		}
	}
	if p.manager.managesAddons() {
		if err := p.addAddonMetrics(ctx); err != nil {
			return err
		}
		if err := starter.AddGitSyncs(p.mgr, signaller, p.log); err != nil {
			return err
		}
		if err := starter.AddAddons(ctx, p.mgr, signaller); err != nil {
			return err
		}
	}
	return p.addSchedules()
}
