package app

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/sweep"
	"example.com/fairlead/starter"
	"example.com/fairlead/worker"
)

// sweepSettings configures the provider and add-on sweeps.
type sweepSettings struct {
	every, addonsEvery time.Duration
	orphans            sweep.Orphans
	checks             sweep.Checks
	gcAllowNamespaced  bool
}

func defaultSweepSettings() sweepSettings {
	return sweepSettings{every: time.Minute, addonsEvery: 5 * time.Minute, orphans: sweep.DefaultOrphans()}
}

const (
	flagEvery       = "sweep-interval"
	flagAddonsEvery = "addon-sweep-interval"
)

// addScheduleFlags registers the sweep intervals, which the starter uses.
func (s *sweepSettings) addScheduleFlags(f *pflag.FlagSet) {
	f.DurationVar(&s.every, flagEvery, s.every, "`interval` between sweeps of each provider, in whole seconds")
	f.DurationVar(&s.addonsEvery, flagAddonsEvery, s.addonsEvery, "`interval` between add-on sweeps, in whole seconds")
}

// addOrphanFlags registers the flags for orphans and provider health checks, which the worker uses.
func (s *sweepSettings) addOrphanFlags(f *pflag.FlagSet) {
	f.Var(&s.orphans.Mode, "orphans", "action for instances whose Proxy no longer exists: delete, report or off")
	f.DurationVar(&s.orphans.MinAge, "orphan-min-age", s.orphans.MinAge, "minimum age before an instance counts as orphaned")
	f.IntVar(&s.orphans.KillBudget, "kill-budget", s.orphans.KillBudget, "maximum `number` of orphans deleted per provider and sweep")
	f.BoolVar(&s.gcAllowNamespaced, "gc-allow-namespaced", false, "delete orphans even with --proxy-namespace; only that namespace's instances are deleted")
	f.DurationVar(&s.checks.Timeout, "provider-check-timeout", 0, "timeout of a provider health check (default 15s, or the interval if shorter)")
	f.Func("provider-check-interval", "`interval` between provider health checks: at least 10s, or 0 to disable them (default: one check per sweep)", func(value string) (err error) {
		s.checks.Separate = true
		s.checks.Interval, err = time.ParseDuration(value)
		return err
	})
}

func (s *sweepSettings) check() error {
	for _, i := range []struct {
		flag  string
		every time.Duration
	}{{flagEvery, s.every}, {flagAddonsEvery, s.addonsEvery}} {
		if i.every < time.Second || i.every%time.Second != 0 {
			return fmt.Errorf("--%s %s: must be a whole number of seconds, at least 1s", i.flag, i.every)
		}
	}
	switch o := s.orphans; {
	case o.MinAge < 0:
		return fmt.Errorf("--orphan-min-age %s is negative", o.MinAge)
	case o.KillBudget < 0 || o.KillBudget > sweep.MaxKillBudget:
		return fmt.Errorf("--kill-budget %d: must be between 0 and %d", o.KillBudget, sweep.MaxKillBudget)
	}
	return validateChecks(s.checks)
}

func validateChecks(c sweep.Checks) error {
	switch longest := cmp.Or(c.Interval, time.Minute); {
	case c.Interval != 0 && c.Interval < 10*time.Second:
		return fmt.Errorf("--provider-check-interval %s: must be 0 (disabled) or at least 10s", c.Interval)
	case c.Timeout < 0 || c.Timeout > longest:
		return fmt.Errorf("--provider-check-timeout %s: must be between 0 and the check interval, %s", c.Timeout, longest)
	}
	return nil
}

// sweepOptions builds the worker's options for provider sweeps.
func (r *runner) sweepOptions(workflows sweep.Workflows) (*worker.SweepOptions, error) {
	if err := r.sweeps.check(); err != nil {
		return nil, err
	}
	metrics, err := sweep.NewMetrics(r.metrics)
	if err != nil {
		return nil, err
	}
	orphans := r.sweeps.orphans
	orphans.Namespaces = r.manager.namespaces
	if r.manager.proxyNamespace && !r.sweeps.gcAllowNamespaced && orphans.Mode == sweep.Delete {
		r.log.Warn("orphans are reported but not deleted, because --proxy-namespace is set without --gc-allow-namespaced")
		orphans.Mode = sweep.Report
	}
	return &worker.SweepOptions{Cache: r.mgr.GetClient(), Workflows: workflows, Orphans: orphans, Checks: r.sweeps.checks, Metrics: metrics}, nil
}

// addSchedules makes the starter maintain the Temporal Schedules that trigger sweeps.
func (r *runner) addSchedules(s *starter.Schedules) error {
	if err := r.sweeps.check(); err != nil {
		return err
	}
	if r.manager.managesProxies() {
		names, err := r.providerNames()
		if err != nil {
			return err
		}
		s.Providers = names
	}
	if r.manager.managesAddons() {
		s.AddonsEvery = r.sweeps.addonsEvery
	}
	if err := r.mgr.Add(s); err != nil {
		return fmt.Errorf("add the sweep Schedules: %w", err)
	}
	return nil
}

// providerNames returns a registry that tracks the provider names in the providers file. If a worker in this
// process has already loaded the file, its registry is reused. A standalone starter has no access to the backends,
// so it loads only the names, without the providers' settings.
func (r *runner) providerNames() (*provider.Registry, error) {
	if r.registry != nil {
		return r.registry, nil
	}
	names, err := provider.Load(r.providersFile, provider.NamesOnly(r.providerTypes()...), r.log)
	if err != nil {
		return nil, err
	}
	if err := r.mgr.Add(anyReplica(names.Follow)); err != nil {
		return nil, fmt.Errorf("follow the providers file: %w", err)
	}
	return names, nil
}
