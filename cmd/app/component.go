package app

import (
	"context"
	"errors"

	"github.com/spf13/pflag"
)

// Component is one process of an installation, such as the worker.
type Component struct {
	connections connections
	settings    settings
	connect     dialler
	add         adder
}

// Worker returns the worker component and registers its flags on f.
func Worker(f *pflag.FlagSet) *Component {
	c := newComponent(f, dialLazily, (*runner).addWorker)
	s := &c.settings
	s.addProviderFlags(f)
	s.addTraceFlag(f)
	s.manager.addElectionNamespaceFlag(f)
	s.addLeaseFlags(f)
	s.addPoolFlags(f)
	addClusterFlag(f, &s.cluster)
	s.manager.addScopeFlags(f)
	s.manager.addOnlyFlag(f)
	s.addons.addFlags(f)
	s.console.addNameFlag(f)
	s.sweeps.addOrphanFlags(f)
	s.manager.addServingFlags(f)
	return c
}

// Starter returns the starter component and registers its flags on f.
func Starter(f *pflag.FlagSet) *Component {
	c := newComponent(f, dial, (*runner).addStarter)
	s := &c.settings
	s.addProvidersFile(f)
	s.manager.addScopeFlags(f)
	s.manager.addOnlyFlag(f)
	s.sweeps.addScheduleFlags(f)
	s.manager.addServingFlags(f)
	s.manager.addElectionFlags(f)
	s.addons.addSystemFlag(f)
	s.notify.addFlags(f)
	s.console.addSharedFlags(f)
	addGeneratorFlags(f, &s.generator)
	f.DurationVar(&s.retention, "temporal-retention", 0,
		"raise the Temporal namespace's retention to this `duration`, and delete its oldest closed runs beyond a fixed number; only for a namespace that nothing else uses (default: neither)")

	return c
}

// API returns the api component and registers its flags on f.
func API(f *pflag.FlagSet) *Component {
	c := newComponent(f, dialLazily, (*runner).addAPI)
	s := &c.settings
	s.duringOutage = (*runner).serveWithoutKubernetes
	s.api.addFlags(f)
	s.stored.addAPIFlags(f)
	s.manager.addScopeFlags(f)
	s.manager.addOnlyFlag(f)
	s.addons.addSystemFlag(f)
	s.addons.addRenderFlags(f)
	s.addons.addWorkerFlag(f)
	s.console.AddFlags(f)
	f.StringVar(s.checkedGateway, "check-gateway", "", "`host:port` of the gateways, which the API connects to in order to report their health (default: not checked)")
	f.StringVar(&s.separateGateway.URL, "gateway-url", "", "`URL` of the gateways, for fairlead connect and the console")
	f.BoolVar(&s.separateGateway.Opaque, "gateway-opaque", false, "report to clients that the gateways at --gateway-url have no CA for interception")
	return c
}

// Run connects to Kubernetes and Temporal and runs the component until ctx is canceled.
func (c *Component) Run(ctx context.Context) error {
	s := c.settings
	if err := errors.Join(s.manager.check(), checkHTTPURL(flagWorkerURL, s.addons.workerURL), checkHTTPURL("temporal-ui-url", s.console.TemporalUI),
		checkHTTPURL("gateway-url", s.separateGateway.URL)); err != nil {
		return err
	}
	var err error
	if s.rest, err = c.connections.rest(); err != nil {
		return err
	}

	stopGenerating, err := s.generateSecrets(ctx)
	if err != nil {
		return err
	}
	defer stopGenerating()

	disconnect, err := c.connections.open(ctx, &s, c.connect)
	if err != nil {
		return err
	}
	defer disconnect()

	ctx, cancel := s.api.shutdown.postpone(ctx)
	defer cancel()

	return run(ctx, s, c.add)
}

func newComponent(f *pflag.FlagSet, connect dialler, add adder) *Component {
	c := &Component{settings: defaultSettings(), connect: connect, add: add}
	c.connections.addFlags(f)
	c.settings.stored.addFlag(f)

	return c
}
