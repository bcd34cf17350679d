package cmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	apicli "example.com/fairlead/cmd/cli"
)

func notifyCommand() *cobra.Command {
	test := &cobra.Command{
		Use:   "test",
		Short: "Send a test notification to every receiver",
		Long:  "Has the API send one notification to each receiver, and shows the results. Requires the operator scope.",
		Args:  cobra.NoArgs,
	}
	connection := &apicli.Connection{}
	connection.AddFlags(test.Flags())
	test.RunE = connection.Runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		results, err := api.TestNotifications(ctx)
		if err != nil {
			return err
		}
		t := apicli.NewTable(cmd.OutOrStdout(), "RECEIVER", "RESULT", "MESSAGE")
		for _, r := range results {
			result := "Delivered"
			if !r.Delivered {
				result, err = "Failed", errors.New("not every receiver accepted the notification")
			}
			t.Row(r.Receiver, result, r.Message)
		}
		return errors.Join(t.Flush(), err)
	})
	cmd := &cobra.Command{Use: "notify", Short: "Add, list, remove and test the receivers of notifications", Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(test)
	cmd.AddCommand(newReceiverCommands()...)
	return cmd
}
