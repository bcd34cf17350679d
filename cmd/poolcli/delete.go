package poolcli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

type deleter struct {
	yes, dryRun bool
	timeout     time.Duration
}

func deleteCommand() *cobra.Command {
	c := newAccess()
	d := &deleter{}
	cmd := &cobra.Command{
		Use:     "delete [NAMESPACE/]NAME",
		Aliases: []string{"rm"},
		Short:   "Delete a pool, its proxies and its imported list",
		Long:    `Prints what it deletes, prompts for confirmation, and waits until the pool is gone.`,
		Example: `  fairlead pool delete vendor --dry-run
  fairlead pool delete vendor --yes`,
		Args: cli.Needs(1, "missing pool name"),
		RunE: c.runs(d.run),
	}
	f := cmd.Flags()
	c.addFlags(cmd)
	f.BoolVarP(&d.yes, "yes", "y", false, "skip the confirmation prompt")
	f.BoolVar(&d.dryRun, "dry-run", false, "only print what would be deleted")
	f.DurationVar(&d.timeout, "timeout", 10*time.Minute, "`time` to wait until the pool is gone; 0 does not wait")
	return cmd
}

func (d *deleter) run(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
	namespace, name, err := cli.ResolvePool(ctx, api, args[0])
	if err != nil {
		return err
	}
	preview, err := api.DeletePool(ctx, namespace, name, true)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), preview.Summary); err != nil || d.dryRun {
		return err
	}
	if !d.yes {
		if err := cli.Confirm(cmd); err != nil {
			return err
		}
	}
	if _, err := api.DeletePool(ctx, namespace, name, false); err != nil || d.timeout == 0 {
		return err
	}
	err = wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, d.timeout, true, func(ctx context.Context) (bool, error) {
		pools, err := api.Pools(ctx)
		return !slices.ContainsFunc(pools, func(p client.Pool) bool { return p.Namespace == namespace && p.Name == name }), err
	})
	if err != nil {
		return fmt.Errorf("the pool is still being deleted; `fairlead status` names what stops it: %w", err)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "ProxyPool %s/%s is deleted\n", namespace, name)
	return err
}
