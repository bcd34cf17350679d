package poolcli

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// apiRetry is how long a command retries an unavailable API.
const apiRetry = 2 * time.Second

func listCommand() *cobra.Command {
	c := newAccess()
	output := cli.Text
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List pools, with the time at which each list was last read",
		Example: `  fairlead pool ls
  fairlead pool ls -o json`,
		Args: cobra.NoArgs,
		RunE: c.runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
			if err := output.Check(cli.Text, cli.JSON); err != nil {
				return err
			}
			pools, err := api.Pools(ctx)
			if err != nil {
				return err
			}
			if output == cli.JSON {
				return cli.PrintJSON(cmd.OutOrStdout(), map[string][]client.Pool{"pools": pools})
			}
			t := cli.NewTable(cmd.OutOrStdout(), "POOL", "STATE", "READY", "SOURCE", "LAST READ", "MESSAGE")
			for _, p := range pools {
				t.Row(poolRow(p)...)
			}
			err = t.Flush()
			printWarnings(ctx, api, cmd, pools)
			return err
		}),
	}
	c.addFlags(cmd)
	output.AddFlag(cmd.Flags(), cli.Text, cli.JSON)
	return cmd
}

func printWarnings(ctx context.Context, api *client.Client, cmd *cobra.Command, pools []client.Pool) {
	for _, p := range pools {
		if p.Warning != "" {
			cmd.PrintErrf("Warning: %s/%s: %s\n", p.Namespace, p.Name, p.Warning)
		}

		if p.ExitsRotate != nil {
			cmd.PrintErrf("Warning: %s/%s: %s\n", p.Namespace, p.Name, p.ExitsRotate.Message)
		}
	}
	// A Ready pool serves nothing once it has reached a byte limit. The list is useful without the limits.
	limits, _ := api.ByteLimits(ctx)
	for _, l := range limits {
		if l.Pool != "" && l.Near() {
			cmd.PrintErrln("Warning:", l.Message)
		}
	}
}

func poolRow(p client.Pool) []string {
	source, read, message := "provider "+p.Provider, "", p.Message
	if l := p.List; l != nil {
		if source, read = "secret "+l.Secret, "never"; l.Secret == "" {
			source = "url " + l.Host
		}

		if l.Link {
			source = "link in " + source
		}
		if !l.ReadAt.IsZero() {
			read = max(0, time.Since(l.ReadAt)).Round(time.Second).String() + " ago"
		}
		if l.Problem != "" {
			message = l.Problem
		}
	}

	return []string{p.Namespace + "/" + p.Name, p.Reason, fmt.Sprintf("%d/%d", p.Ready, p.Desired), source, read, message}
}

func scaleCommand() *cobra.Command {
	c := newAccess()
	cmd := &cobra.Command{
		Use:   "scale [NAMESPACE/]NAME REPLICAS",
		Short: "Set the number of proxies in a pool",
		Long: `Sets a pool's replicas through the HTTP API, which requires the operator scope. Proxies
that are removed drain first. A pool with a list or with autoscaling cannot be scaled.`,
		Example: `  fairlead pool scale demo 5`,
		Args:    cli.Needs(2, "missing pool name", "missing number of replicas"),
		RunE: c.runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
			replicas, err := strconv.ParseInt(args[1], 10, 32)
			if err != nil {
				return fmt.Errorf("invalid number of replicas %q; pass a whole number, such as 3", args[1])
			}
			namespace, name, err := cli.ResolvePool(ctx, api, args[0])
			if err != nil {
				return err
			}
			pool, err := api.ScalePool(ctx, namespace, name, int32(replicas))
			if pool.Warning != "" {
				cmd.PrintErrln("Warning:", pool.Warning)
			}
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "ProxyPool %s/%s is scaled to %d\n", pool.Namespace, pool.Name, pool.Desired)
			}
			return err
		}),
	}
	c.addFlags(cmd)
	return cmd
}
