// Package dev implements `fairlead dev`: the stack of package server, with practice content and emulators.
package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/server"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/temporal/temporalui"
)

// historyRetention is how long the stack's own Temporal retains closed runs. It is also the chart's.
const historyRetention = 7 * 24 * time.Hour

// devOptions are the flags of `fairlead dev`.
type devOptions struct {
	server.StackOptions
	buildScript string
	vms         vmOptions
}

// Command returns the dev command.
func Command() *cobra.Command {
	var o devOptions
	o.StateDir, o.Ports = ".fairlead", local.DefaultPorts()
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local development stack in the foreground",
		Long: `Runs a Kubernetes control plane, Temporal and its Web UI, an echo target, an HTTPS
site to practice on, and all Fairlead components. Requires Linux. State persists in the
state directory. Ctrl-C stops everything except the proxies, which the next start adopts.
For real use on one machine, see fairlead server.

The server binaries are taken from next to fairlead, from PATH, or from conda-forge
if micromamba, mamba or conda is installed. A state directory always uses the source
that it was created with, and its data is upgraded if that source has newer servers.`,
		Example: `  fairlead dev
  fairlead dev --clean                      # start with empty state
  fairlead dev --node                       # add a node that runs pods
  fairlead dev --gcp-emulator --kvm         # add local backends for the VM providers
  fairlead dev --http-address 127.0.0.1:9090 --temporal-ui-port 9233
  fairlead dev --kubeconfig ~/.kube/config --temporal-address 127.0.0.1:7233`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runDev(cmd.Context(), o, cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	o.AddFlags(f)
	f.BoolVar(&o.Clean, "clean", false, "delete the existing state and its local proxies first")
	f.BoolVar(&o.Node, "node", false, "run a Kubernetes node on this machine (requires root and containerd)")
	f.IntVar(&o.NodeSubnet, local.FlagNodeSubnet, 0, "third `octet` of the node's subnet, 10.200.N.0/30")
	f.StringVar(&o.ProbeURL, "default-probe-url", "", "health check `URL` for proxies that set none (default: the echo target)")
	f.StringVar(&o.buildScript, "build-script", "", "`script` that compiles the servers; set by make dev")
	f.Lookup("build-script").Hidden = true
	o.vms.addFlags(cmd)
	f.Lookup("gateway-target-ca").Usage += " (default: the CA of the practice site)"
	return cmd
}

func runDev(ctx context.Context, o devOptions, out io.Writer) error {
	finder, err := o.Prepare(out)
	if err != nil {
		return err
	}
	finder.BuildScript = o.buildScript
	o.FindServers = func(ctx context.Context) (string, error) { return server.UpgradeServers(ctx, finder) }
	o.BeforeClean = func(ctx context.Context) error { return stopProxies(ctx, o.StateDir) }
	return o.Run(ctx, out, o.runWithSite)
}

// runWithSite serves the practice site for as long as Fairlead's components run.
func (o devOptions) runWithSite(ctx context.Context, stack *local.Stack, report *server.Progress) error {
	site, err := openSite(ctx, o.StateDir)
	if err != nil {
		return fmt.Errorf("start the practice site: %w", err)
	}
	stopSite := site.start(ctx)
	err = o.runComponents(ctx, stack, site, report)
	return errors.Join(err, stopSite())
}

// runComponents runs Fairlead's own components until ctx is canceled.
func (o devOptions) runComponents(ctx context.Context, stack *local.Stack, site *practiceSite, report *server.Progress) error {
	env, err := o.Environment(stack, devProviders(proxiesDir(o.StateDir)))
	if err != nil {
		return err
	}
	if err := o.setUpConsole(ctx, stack); err != nil {
		return err
	}
	env.ProbeURL = cmp.Or(o.ProbeURL, stack.EchoURL+"/")
	env.TargetCA = site.caFile
	env.Console = o.Console
	env.AnyGatewayPort = true

	ownTemporal := o.TemporalAddress == ""
	if ownTemporal {
		env.TemporalRetention = historyRetention
	}

	ui := temporalui.UI{URL: o.Console.TemporalUI, Namespace: env.TemporalNamespace}
	env.OnReady = func() { report.PrintReady(o.consoleBanner() + o.banner(stack, site.url, ui)) }

	return o.withVMs(ctx, env.ProvidersFile, report, func() error { return o.Components.Run(ctx, env) })
}
