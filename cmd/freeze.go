package cmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
)

func freezeCommand() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "freeze --reason TEXT",
		Short: "Stop all changes to add-ons",
		Long: `Stops every install, upgrade, prune, uninstall, drift correction and automatic rollback until
fairlead unfreeze. Plans are still computed, and a person can still roll back. It needs neither git nor Temporal.`,
		Example: `  fairlead freeze --reason "incident 4711: database failover"`,
		Args:    cobra.NoArgs,
	}
	cmd.Flags().StringVar(&reason, "reason", "", "`text` that everyone sees while the freeze lasts")
	_ = cmd.MarkFlagRequired("reason") // fails only for an unknown flag

	return onEachCluster(cmd, "Add-ons are frozen. fairlead addon list shows the changes that wait.", func(ctx context.Context, api *client.Client) error {
		_, err := api.Freeze(ctx, reason)
		return err
	})
}

func unfreezeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unfreeze",
		Short: "End a freeze and apply the changes that waited",
		Args:  cobra.NoArgs,
	}

	return onEachCluster(cmd, "Add-ons are not frozen.", func(ctx context.Context, api *client.Client) error { return api.Unfreeze(ctx) })
}

// onEachCluster makes cmd call change for one cluster or several, and print `done` for each success.
func onEachCluster(cmd *cobra.Command, done string, change func(context.Context, *client.Client) error) *cobra.Command {
	withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		err := change(ctx, api)
		if err == nil {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), done)
		}
		return err
	})

	return contexts.AllowSeveral(cmd, func(cmd *cobra.Command, clusters []*contexts.Cluster, _ []string) error {
		clusters, results := contexts.Each(cmd.Context(), clusters, func(c *contexts.Cluster) (string, error) { return done, change(cmd.Context(), c.API) })

		t := cli.NewTable(cmd.OutOrStdout(), "CLUSTER", "RESULT")
		for i, c := range clusters {
			t.Row(c.Name, cmp.Or(c.Row().Error, results[i]))
		}

		return t.Flush()
	})
}

func withAPI(cmd *cobra.Command, action cli.Action) *cobra.Command {
	connection := &cli.Connection{RetryTimeout: cli.DefaultRetryTimeout}
	connection.AddFlags(cmd.Flags())
	cmd.RunE = connection.Runs(action)
	return cmd
}
