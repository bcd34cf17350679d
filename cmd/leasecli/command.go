// Package leasecli implements `fairlead lease` and `fairlead status` on top of the HTTP API
// client.
package leasecli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// Environment variables for the API connection, and for the lease ID that `lease exec` passes to its command.
const (
	EnvURL       = cli.EnvURL
	EnvTokenFile = cli.EnvTokenFile
	EnvLease     = "FAIRLEAD_LEASE"
)

// connection is an API connection with progress messages.
type connection struct {
	cli.Connection

	progress progress
}

// runE wraps an action as a cobra RunE. It adds two things to Connection.Runs: progress messages, and a hint to
// pass --wait when no proxy is free.
func (c *connection) runE(a cli.Action) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c.progress.print, c.Retrying = cmd.PrintErrln, c.progress.retrying
		err := c.Runs(a)(cmd, args)
		var noMatch *client.NoMatch
		if errors.As(err, &noMatch) && noMatch.Considered > 0 {
			return fmt.Errorf("%w; pass --wait 30s to wait for a proxy", err)
		}
		return err
	}
}

// runEWithRequest is like runE, for a command that sends the lease request r. It validates r first. If the API
// is unreachable, the command keeps retrying for at least r.Wait.
func (c *connection) runEWithRequest(r *client.Request, a cli.Action) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := checkRequest(r); err != nil {
			return err
		}
		c.RetryTimeout = max(c.RetryTimeout, r.Wait)
		return c.runE(a)(cmd, args)
	}
}

// Command returns `fairlead lease`.
func Command() *cobra.Command { return command(cli.DefaultRetryTimeout) }

func command(retryTimeout time.Duration) *cobra.Command {
	c := &connection{Connection: cli.Connection{RetryTimeout: retryTimeout}}
	cmd := &cobra.Command{
		Use:   "lease",
		Short: "Acquire, renew, report on and release proxy leases",
		Long: `Manages proxy leases through the HTTP API. By default it connects to "fairlead dev" on
this machine; set --api-url or $` + EnvURL + ` to use another API.`,
		Example: `  fairlead lease exec --target shop.example --wait 30s -- curl -s https://shop.example/
  curl -x "$(fairlead lease get --ttl 1m -o url)" https://shop.example/
  fairlead lease ls`,
		Args: cobra.NoArgs, // an unknown command is an error, not a request for help
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddFlags(cmd.PersistentFlags())
	cmd.AddCommand(c.getCommand(), c.execCommand(), c.listCommand(), c.reportCommand(), c.renewCommand(), c.releaseCommand(), c.clearCommand())
	return cmd
}
