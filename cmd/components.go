package cmd

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/cmd/app"
)

func workerCommand() *cobra.Command {
	cmd := componentCommand(app.Worker)
	cmd.Use, cmd.Short = "worker", "Run workflows and activities, and probe the proxies"
	cmd.Long = `Runs the workflows and their activities.

For Proxies, the worker creates, checks and deletes instances using the providers
file, probes each proxy, and writes the status.

For Addons, it renders the source and applies the result as the service account
rendimiento-addons (see deploy/rbac/rendimiento-addons.yaml).`
	cmd.Example = `  fairlead worker --providers providers.yaml --temporal-address temporal:7233
  fairlead worker --kubeconfig ~/.kube/config --default-probe-url https://example.com/
  fairlead worker --api-url http://fairlead-api:8090 --api-token-file worker.token
  fairlead worker --namespace crawlers,scrapers --temporal-namespace crawlers
  fairlead worker --cluster-id 3f2c…        # adopt the instances of a restored cluster
  fairlead worker --orphans report          # report orphaned instances without deleting them
  fairlead worker --only addons --cache-dir /var/cache/fairlead
  fairlead worker --only proxies            # disable add-ons
  fairlead worker --metrics-address :9102 --health-address :9103`
	return cmd
}

func starterCommand() *cobra.Command {
	cmd := componentCommand(app.Starter)
	cmd.Use, cmd.Short = "starter", "Watch objects and signal their workflows"
	cmd.Long = `Watches Fairlead's objects and the Secrets they reference, and signals the workflow
of each object that changes. It also manages the Temporal Schedules for sweeps: one
per provider in the providers file, and one for add-ons. It writes no Proxy or Addon;
it only stores the activity timeline, the state of notifications and the Lease for
--leader-elect.`
	cmd.Example = `  fairlead starter --providers providers.yaml --temporal-address temporal:7233
  fairlead starter --kubeconfig ~/.kube/config --temporal-address 127.0.0.1:7233
  fairlead starter --leader-elect --leader-election-namespace fairlead-system
  fairlead starter --only proxies           # disable add-ons
  fairlead starter --namespace crawlers,scrapers --temporal-namespace crawlers
  fairlead starter --metrics-address :9102 --health-address :9103`
	return cmd
}

func apiCommand() *cobra.Command {
	cmd := componentCommand(app.API)
	cmd.Use, cmd.Short = "api", "Serve leases and add-ons over HTTP"
	cmd.Long = `Serves the HTTP API for proxy leases and add-ons, along with /metrics, /healthz,
/readyz and /openapi.yaml. --only proxies disables the add-on routes; the lease
routes are always served. Without --tokens, the console and all routes that leasing
does not need are closed.

Leases, sessions and cooldowns are stored in a file, or in PostgreSQL when there are
several replicas. One replica is the leader, and the others forward lease requests
to it. Leasing keeps working while Temporal is unavailable.`
	cmd.Example = `  fairlead api --http-address :8090 --tokens tokens.yaml --temporal-address temporal:7233
  fairlead api --kubeconfig ~/.kube/config --temporal-address 127.0.0.1:7233
  fairlead api --namespace crawlers,scrapers --temporal-namespace crawlers
  fairlead api --only proxies               # disable add-ons
  fairlead api --leases /var/lib/fairlead/leases.db --targets targets.yaml
  fairlead api --leases-postgres postgres.txt --advertise-url http://10.0.0.7:8090`
	return cmd
}

// componentCommand returns a command that runs one component until it is interrupted.
func componentCommand(newComponent func(*pflag.FlagSet) *app.Component) *cobra.Command {
	cmd := &cobra.Command{Args: cobra.NoArgs}
	component := newComponent(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		err := component.Run(cmd.Context())
		if cmd.Context().Err() != nil {
			return nil // a requested shutdown is not a failure
		}
		return err
	}
	return cmd
}
