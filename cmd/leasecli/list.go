package leasecli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

func (c *connection) listCommand() *cobra.Command {
	var filter client.LeaseFilter

	o := cli.Text
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List the active leases visible to the token, oldest first",
		Example: `  fairlead lease ls
  fairlead lease ls --pool vendor --target shop.example
  fairlead lease ls -o json`,
		Args: cobra.NoArgs,
		RunE: c.runE(func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
			if err := o.Check(cli.Text, cli.JSON); err != nil {
				return err
			}

			leases, err := api.SearchLeases(ctx, filter)
			if err != nil {
				return err
			}
			if o == cli.JSON {
				return cli.PrintJSON(cmd.OutOrStdout(), list[client.Listed]{leases, len(leases)})
			}
			t := cli.NewTable(cmd.OutOrStdout(), "LEASE", "PROXY", "CLIENT", "TARGET", "AGE", "EXPIRES")
			for _, l := range leases {
				t.Row(l.LeaseID, l.Proxy.Namespace+"/"+l.Proxy.Name, l.Client, l.Target, rounded(time.Since(l.GrantedAt)), fromNow(time.Until(l.ExpiresAt)))
			}
			return t.Flush()
		}),
	}
	o.AddFlag(cmd.Flags(), cli.Text, cli.JSON)
	cmd.Flags().StringVar(&filter.Client, "client", "", "list only the leases of the token with this `name`")
	cmd.Flags().StringVar(&filter.Target, "target", "", "list only the leases for this `host`")
	cmd.Flags().StringVar(&filter.Session, "session", "", "list only the leases of the session with this `name`")
	cmd.Flags().StringVar(&filter.Proxy, "proxy", "", "list only the leases on this proxy, as `[namespace/]name`")
	cmd.Flags().StringVar(&filter.Pool, "pool", "", "list only the leases in this pool, as `[namespace/]name`")

	return cmd
}
