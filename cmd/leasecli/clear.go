package leasecli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

func (c *connection) clearCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "clear-cooldowns TARGET",
		Short: "End the bans and rate limits of all proxies for a target",
		Long: `Ends the bans and rate limits of all proxies for a target. The gateways also forget what they have
learned about its limits, and crawl it at full speed until it refuses again. The count includes
each pause of a pool.`,
		Example: `  fairlead lease clear-cooldowns shop.example`,
		Args:    cli.Needs(1, "missing target: fairlead lease clear-cooldowns TARGET"),
		RunE: c.runE(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
			n, err := api.ClearCooldowns(ctx, args[0])
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "cooldowns cleared for %s: %d\n", args[0], n)
			}
			return err
		}),
	}
}
