package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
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
	return withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		_, err := api.Freeze(ctx, reason)
		if err == nil {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "Add-ons are frozen. fairlead addon list shows the changes that wait.")
		}
		return err
	})
}

func unfreezeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unfreeze",
		Short: "End a freeze and apply the changes that waited",
		Args:  cobra.NoArgs,
	}
	return withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		err := api.Unfreeze(ctx)
		if err == nil {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "Add-ons are not frozen.")
		}
		return err
	})
}

func withAPI(cmd *cobra.Command, action cli.Action) *cobra.Command {
	connection := &cli.Connection{Patience: cli.Outlast}
	connection.AddFlags(cmd.Flags())
	cmd.RunE = connection.Runs(action)
	return cmd
}
