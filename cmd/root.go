package cmd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"example.com/fairlead/cmd/addoncli"
	"example.com/fairlead/cmd/app"
	"example.com/fairlead/cmd/backup"
	"example.com/fairlead/cmd/connect"
	"example.com/fairlead/cmd/dev"
	"example.com/fairlead/cmd/leasecli"
	"example.com/fairlead/cmd/poolcli"
	"example.com/fairlead/cmd/server"
	"example.com/fairlead/internal/addons/isolate"
)

// Run executes the command named by the process's arguments and returns its exit code.
func Run(ctx context.Context, version string) int {
	if err := execute(ctx, NewCommand(version), os.Args[1:]); err != nil {
		return reportError(os.Stderr, err)
	}
	return 0
}

// NewCommand returns the root of the command tree.
func NewCommand(version string) *cobra.Command {
	var level, format string
	root := &cobra.Command{
		Use:   "fairlead",
		Short: "Manage crawler egress proxies and cluster add-ons",
		Long: `Fairlead creates, probes and replaces egress proxies and leases them to crawlers
over HTTP. It also installs cluster add-ons from Helm charts and git repositories.`,
		Example: `  fairlead server                            # run on one machine, without a cluster
  fairlead pool import vendor proxies.txt    # add a vendor's list
  fairlead connect -- scrapy crawl shop      # crawl through it`,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := requireFlags(cmd); err != nil {
				return err
			}

			if level == "" && (cmd.Name() == "dev" || cmd.Name() == "server") {
				level = "warn" // info logs would scroll the startup banner off the screen
			}
			var l slog.Level
			if err := l.UnmarshalText([]byte(cmp.Or(level, "info"))); err != nil {
				return fmt.Errorf("--log-level %q: must be debug, info, warn or error", level)
			}

			handler, err := app.NewLogHandler(os.Stderr, format, l)
			if err != nil {
				return fmt.Errorf("--log-format: %w", err)
			}
			slog.SetDefault(slog.New(handler))
			klog.SetSlogLogger(slog.Default())
			ctrllog.SetLogger(logr.FromSlogHandler(handler))

			return isolate.Enable(cmd.Flags())
		},
	}
	root.PersistentFlags().StringVar(&level, "log-level", "", "minimum log `level`: debug, info, warn or error (default info; warn for dev and server)")
	root.PersistentFlags().StringVar(&format, "log-format", "text", "log `format`: text or json")
	root.AddCommand(
		dev.Command(),
		server.Command(version, backup.PeriodicCommand),
		workerCommand(),
		starterCommand(),
		apiCommand(),
		gatewayCommand(),
		checkConfigCommand(),
		connect.Command(),
		poolcli.Command(),
		leasecli.Command(),
		leasecli.StatusCommand(),
		leasecli.TrafficCommand(),
		sitesCommand(),
		newTokenCommand(),
		newProviderCommand(),
		contextCommand(),
		consoleCommand(),
		usageCommand(),
		proxyCommand(),
		addonCommand(),
		freezeCommand(),
		unfreezeCommand(),
		clustersCommand(),
		addoncli.ActivityCommand(),
		notifyCommand(),
		backup.Command(),
		backup.RestoreCommand(),
		renderChildCommand(),
		versionCommand(version),
	)
	groupCommands(root)
	acceptContextAnywhere(root)
	refuseTypos(root)
	setHelp(root)

	return root
}

func versionCommand(version string) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "fairlead", version)
			return err
		},
	}
}
