package app

import (
	"context"
	"time"

	"example.com/fairlead/internal/addons/proposals"
	"example.com/fairlead/internal/proxies/lease/leader"
)

// reportCommits posts commit statuses from the API's leader, which has the Addons in its cache and already reaches the
// git hosts.
func (r *runner) reportCommits(d *leader.Elector) anyReplica {
	reporter := &proposals.StatusReporter{
		Live: r.live, Addons: r.mgr.GetClient(), Source: r.gitSource(r.temporaryGitReader()), Now: time.Now, Log: r.log,
		Leads: leads(d),
		ConsoleURL: func(ctx context.Context) (string, error) {
			_, consoleURL, err := r.readNotifySettings(ctx)
			return consoleURL, err
		},
	}
	return func(ctx context.Context) error {
		reporter.Run(ctx)
		return nil
	}
}

// leads returns a function that reports whether this replica of the API is the leader.
func leads(d *leader.Elector) func() bool {
	return func() bool {
		_, err := d.Engine()
		return err == nil
	}
}
