package cmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// This file, with configure_*.go, has the commands that change tokens, sites, providers and notification receivers
// through the API.

func group(use, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short}
	cmd.AddCommand(commands...)
	return cmd
}

// calling makes cmd run an action on the API. If the chart owns the setting, it prints the values to set, and fails.
func calling(cmd *cobra.Command, action cli.Action) *cobra.Command {
	c := &cli.Connection{RetryTimeout: cli.DefaultRetryTimeout}
	c.AddFlags(cmd.Flags())
	cmd.RunE = c.Runs(func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		if err := rejectEmptyFlags(cmd.Flags()); err != nil {
			return err
		}
		err := action(ctx, api, cmd, args)
		owned, ok := errors.AsType[*client.ChartOwned](err)
		if !ok {
			return err
		}
		if owned.Secret != "" {
			cmd.PrintErrln("Once these values are set, the token is", owned.Secret)
		}
		_, err = fmt.Fprint(cmd.OutOrStdout(), owned.Values)
		return errors.Join(owned, err)
	})
	return cmd
}

// rejectEmptyFlags fails on a value that the API would take for an omitted one. An unset shell variable must not
// create a token without its limit.
func rejectEmptyFlags(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		empty := value == "" || f.Value.Type() != "string" && (value == "[]" || value == "0")
		if empty && f.Name != "token-file" {
			err = fmt.Errorf("--%s is empty or 0; give a value, or omit the flag", f.Name)
		}
	})
	return err
}

// oneName accepts one argument. Its error does not quote a further one, which may be a credential.
func oneName(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("usage: %s; a credential is never an argument", cmd.UseLine())
	}
	return nil
}

// listCommand returns an ls command. show prints the result as text.
func listCommand[T any](short string, list func(*client.Client, context.Context) (T, error), show func(*cobra.Command, T) error) *cobra.Command {
	output := cli.Text
	cmd := &cobra.Command{Use: "ls", Aliases: []string{"list"}, Short: short, Args: cobra.NoArgs}
	output.AddFlag(cmd.Flags(), cli.Text, cli.JSON)
	return calling(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		if err := output.Check(cli.Text, cli.JSON); err != nil {
			return err
		}
		result, err := list(api, ctx)
		switch {
		case err != nil:
			return err
		case output == cli.JSON:
			return cli.PrintJSON(cmd.OutOrStdout(), result)
		}
		return show(cmd, result)
	})
}

// removal is a method of the client, such as RevokeToken.
type removal func(api *client.Client, ctx context.Context, name string, dryRun bool) (client.Change, error)

// removing makes cmd print what it would remove, and remove that after a confirmation.
func removing(cmd *cobra.Command, remove removal) *cobra.Command {
	yes := cmd.Flags().BoolP("yes", "y", false, "skip the confirmation prompt")
	dryRun := cmd.Flags().Bool("dry-run", false, "only print what would be removed")
	return calling(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		preview, err := remove(api, ctx, args[0], true)
		if err := report(cmd, preview, err); err != nil || *dryRun {
			return err
		}
		if !*yes {
			if err := cli.Confirm(cmd); err != nil {
				return err
			}
		}
		done, err := remove(api, ctx, args[0], false)
		done.Warnings = slices.DeleteFunc(done.Warnings, func(w string) bool { return slices.Contains(preview.Warnings, w) })
		return report(cmd, done, err)
	})
}

// report prints a change, or returns its error.
func report(cmd *cobra.Command, change client.Change, err error) error {
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), change.Message)
	for _, warning := range change.Warnings {
		cmd.PrintErrln("warning:", warning)
	}
	return err
}

// warnIfReadOnly is for a command that is about to read a credential. The write reports any error.
func warnIfReadOnly(ctx context.Context, api *client.Client, cmd *cobra.Command, collection string) {
	if !isTerminal(cmd) {
		return
	}

	if readOnly, _ := api.ReadOnlyConfiguration(ctx); slices.Contains(readOnly, collection) {
		cmd.PrintErrln("warning: the Helm chart's values own the " + collection + ", so this command saves nothing; it prints the values to set")
	}
}
