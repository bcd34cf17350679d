package leasecli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

const flagRetryAfter = "retry-after"

var results = []string{string(client.OK), string(client.RateLimited), string(client.Banned), string(client.Unreachable)}

func (c *connection) reportCommand() *cobra.Command {
	var r client.Report
	var session bool
	cmd := &cobra.Command{
		Use:   "report LEASE {ok|rate_limited|banned|unreachable}",
		Short: "Report the result of using a lease",
		Long: `Reports the result of using a lease. rate_limited and banned start a cooldown for the
target. unreachable hides the proxy from this client for 15 seconds and triggers a probe.
Reports are accepted until the lease is released, or for 10 minutes after it expires.`,
		Example: `  fairlead lease report "$FAIRLEAD_LEASE" banned
  fairlead lease report ABC rate_limited --retry-after 2m --target shop.example
  fairlead lease report --session cart-1 banned --target shop.example`,
		Args: cli.Needs(2, "missing lease ID and result: fairlead lease report LEASE {ok|rate_limited|banned|unreachable}"+listHint,
			"missing result: fairlead lease report LEASE {ok|rate_limited|banned|unreachable}"),
		RunE: c.runE(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
			if !slices.Contains(results, args[1]) {
				return fmt.Errorf("invalid result %q; use one of %v", args[1], results)
			}
			r.Result = client.Result(args[1])
			if r.RetryAfter != 0 && r.Result != client.RateLimited {
				return errors.New("--retry-after is only valid with rate_limited")
			}
			if cmd.Flags().Changed(flagRetryAfter) {
				if err := wholeSeconds(flagRetryAfter, r.RetryAfter, time.Second); err != nil {
					return err
				}
			}
			if session {
				return api.ReportSession(ctx, args[0], r)
			}
			return api.Report(ctx, args[0], r)
		}),
	}
	cmd.Flags().BoolVar(&session, "session", false, "read the first argument as a session name instead of a lease ID")
	cmd.Flags().StringVar(&r.Target, "target", "", "`host` that the result applies to (default: the lease's target)")
	cmd.Flags().DurationVar(&r.RetryAfter, flagRetryAfter, 0, "cooldown `duration`, from the target's Retry-After header (default 30s)")
	return cmd
}

func (c *connection) renewCommand() *cobra.Command {
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "renew LEASE",
		Short: "Renew a lease",
		Example: `  fairlead lease renew ABC
  fairlead lease renew ABC --ttl 1h`,
		Args: cli.Needs(1, "missing lease ID: fairlead lease renew LEASE"+listHint),
		RunE: c.runE(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed(flagTTL) {
				if err := wholeSeconds(flagTTL, ttl, time.Second); err != nil {
					return err
				}
			}
			r, err := api.Renew(ctx, args[0], ttl)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "lease %s expires %s%s\n", args[0], fromNow(time.Until(r.ExpiresAt)), proxyWarning(r))
			return err
		}),
	}
	cmd.Flags().DurationVar(&ttl, flagTTL, 0, "new `duration` of the lease, from now (default: its current TTL)")
	return cmd
}

// proxyWarning returns a message suffix for a draining or unhealthy proxy, or "".
func proxyWarning(r client.Renewal) string {
	switch {
	case r.ProxyDraining:
		return "; its proxy is about to be replaced"
	case !r.ProxyHealthy:
		return "; its proxy is unhealthy"
	}
	return ""
}

func (c *connection) releaseCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "release LEASE...",
		Short:   "Release leases; expired or unknown ones are ignored",
		Example: `  fairlead lease release ABC`,
		Args:    cli.Needs(0, "missing lease ID: fairlead lease release LEASE"+listHint),
		RunE: c.runE(func(ctx context.Context, api *client.Client, _ *cobra.Command, args []string) error {
			for _, id := range args {
				if err := api.Release(ctx, id); err != nil {
					return err
				}
			}
			return nil
		}),
	}
}
