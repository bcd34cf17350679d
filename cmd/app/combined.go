package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"

	apiclient "example.com/fairlead/api/client"
)

// Combined runs every component in one process, for `fairlead dev` and `fairlead server`.
type Combined struct {
	settings settings
	gateway  gatewaySettings
	flags    *pflag.FlagSet
}

// Environment describes the servers and files that Combined runs on.
type Environment struct {
	REST              *rest.Config
	TemporalAddress   string
	TemporalNamespace string
	// TemporalTLS, if set, authenticates to the local Temporal server.
	TemporalTLS *tls.Config
	// TemporalRetention is the starter's --temporal-retention.
	TemporalRetention time.Duration
	// Alone means that no other process uses these servers, so the components need no election.
	Alone bool
	// StateDir holds the lease journal, the add-on cache and the gateway's default CA.
	StateDir      string
	ProvidersFile string
	ProbeURL      string
	// TargetsFile and TargetCA are the defaults of --targets and --gateway-target-ca.
	TargetsFile, TargetCA string
	// HTTPAddress is the API's listen address, and TokensFile lists the tokens it accepts.
	HTTPAddress, TokensFile string
	// APIURL and APITokenFile are how the other components call the API.
	APIURL, APITokenFile string
	// ConsoleURL is the default of --console-url.
	ConsoleURL string
	// CertFile and KeyFile, if set, make the API serve HTTPS on HTTPAddress.
	CertFile, KeyFile string
	// LocalListener, if set, also serves the API, without TLS.
	LocalListener net.Listener
	// AnyGatewayPort lets the gateway fall back to a free port, unless --gateway-address is set.
	AnyGatewayPort bool
	// Health reports the state of the servers and resources that the components run on.
	Health func() []apiclient.Component
	// Console configures the web console.
	Console ConsoleSettings
	// OnReady is called once, when the API can grant leases and the worker is polling its task queues.
	OnReady func()
}

// NewCombined returns a Combined and registers its flags on f. The remaining settings come from the Environment
// that is passed to Run.
func NewCombined(f *pflag.FlagSet) *Combined {
	c := &Combined{settings: defaultSettings(), flags: f}
	s := &c.settings
	s.addTraceFlag(f)
	s.addPoolFlags(f)
	c.gateway.addFlags(f)
	f.Lookup("gateway-tls-cert").Usage = "PEM certificate chain `file`; makes the gateway require TLS except on loopback, and is reloaded when it changes"
	s.sweeps.addScheduleFlags(f)
	s.sweeps.addOrphanFlags(f)
	addClusterFlag(f, &s.cluster)
	s.manager.addScopeFlags(f)
	s.manager.addOnlyFlag(f)
	s.addons.addRenderFlags(f)
	s.addons.sops.addFlags(f)
	s.notify.addFlags(f)
	s.api.addLeasePolicyFlags(f)
	return c
}

// OnlyProxies disables add-ons. It fails if --only asks for them.
func (c *Combined) OnlyProxies() error {
	m := &c.settings.manager
	if len(m.only) > 0 && m.managesAddons() {
		return errors.New("--only " + onlyAddons + " requires --kubeconfig: add-ons need a cluster that runs pods")
	}
	m.only = append(m.only, onlyProxies)
	return nil
}

// Check validates the flags, so that a mistake is reported before any state is deleted or any server starts. It
// does not read the files that they name.
func (c *Combined) Check() error {
	s := &c.settings
	return errors.Join(s.manager.check(), s.sweeps.check(), s.notify.check(), s.api.check(), c.gateway.check())
}

// Run runs the components until ctx is canceled.
func (c *Combined) Run(ctx context.Context, env Environment) error {
	s := c.settings
	s.rest, s.providersFile, s.defaultProbeURL = env.REST, env.ProvidersFile, env.ProbeURL
	s.stateDir = env.StateDir
	s.alone = env.Alone
	s.retention = env.TemporalRetention
	s.addons.cacheDir = filepath.Join(env.StateDir, "addons")
	s.api.address, s.api.tokensFile = env.HTTPAddress, env.TokensFile
	s.api.tls.certFile, s.api.tls.keyFile, s.api.local = env.CertFile, env.KeyFile, env.LocalListener
	s.machineHealth = env.Health
	s.notify.consoleURL = cmp.Or(s.notify.consoleURL, env.ConsoleURL)
	s.api.targetsFile = cmp.Or(s.api.targetsFile, env.TargetsFile)
	c.gateway.files.targetCA = cmp.Or(c.gateway.files.targetCA, env.TargetCA)
	s.console, s.api.accessLog = env.Console, c.gateway.accessLog
	s.api.leases.file = filepath.Join(env.StateDir, "leases.db")
	s.leaseAPI.URL, s.leaseAPI.TokenFile = env.APIURL, env.APITokenFile

	servers := connections{
		temporalAddress:   env.TemporalAddress,
		temporalNamespace: env.TemporalNamespace,
		localTLS:          env.TemporalTLS,
		ignoreEnv:         !c.flags.Changed(flagTemporalAddress),
	}
	disconnect, err := servers.open(ctx, &s, dial)
	if err != nil {
		return err
	}
	defer disconnect()
	var serving atomic.Int32
	ready := func() {
		if serving.Add(1) == 2 {
			env.OnReady()
		}
	}
	apiReady := make(chan struct{})
	s.onPolling = ready
	s.api.onReady = func() {
		close(apiReady)
		ready()
	}
	// The starter is added after the worker so that it reuses the worker's provider registry.
	return c.withGateway(ctx, env, apiReady, func(ctx context.Context) error {
		return run(ctx, s, (*runner).addWorker, (*runner).addStarter, (*runner).addAPI)
	})
}
