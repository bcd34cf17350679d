package cmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/temporalui"
)

func consoleCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Open the console and the Temporal UI of a cluster",
		Long: `With a kubeconfig's context, forwards the console to 127.0.0.1 until it is interrupted, and prints a link
that signs one browser in. It also forwards the chart's own Temporal and its UI, unless you have only the
read token. It prefers the ports 8090, 7233 and 8233, and reconnects when a pod restarts.

With a stored context or --api-url, it prints the console's address and exits.`,
		Example: "  fairlead --context prod-eu console",
		Args:    cobra.NoArgs,
	}

	var connection cli.Connection

	connection.AddFlags(cmd.Flags())

	printAddress := connection.Runs(func(_ context.Context, _ *client.Client, cmd *cobra.Command, _ []string) error {
		if contexts.Named(cmd.Flags()) == "" {
			cmd.PrintErrln("Nothing is forwarded. For an installation by the Helm chart, pass --context with a kubeconfig's context.")
		}

		_, err := fmt.Fprintln(cmd.OutOrStdout(), "Console:", connection.URL)

		return err
	})

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		selected, _ := contexts.One(cmd.Flags()) // printAddress reports the error
		if selected == nil || selected.Kube == nil {
			return printAddress(cmd, args)
		}

		warn := func(words ...any) { cmd.PrintErr(text.Printable(fmt.Sprintln(words...))) }

		err := selected.ServeConsole(cmd.Context(), contexts.UsualPorts(), warn, func(l contexts.Links) { printLinks(cmd.OutOrStdout(), l) })
		if err != nil && cmd.Context().Err() == nil {
			return fmt.Errorf("context %s: %w", selected.Name, err)
		}

		return nil
	}

	return cmd
}

func printLinks(w io.Writer, links contexts.Links) {
	out := "Console:     " + links.SignIn + "\n"
	if links.TemporalUI != "" {
		// Only the chart's own Temporal is forwarded, and it always has the search attributes.
		ownTemporal := links.TemporalAddress != ""
		ui := temporalui.UI{URL: links.TemporalUI, Namespace: links.TemporalNamespace}
		out += "Temporal UI: " + ui.Operations() + "\n  ... plans: " + ui.WaitingPlans(ownTemporal) + "\n"
	}

	if links.TemporalAddress != "" {
		out += "\nFor the temporal command, in another terminal:\n  export TEMPORAL_ADDRESS=" + links.TemporalAddress
		if links.TemporalNamespace != "default" {
			out += fmt.Sprintf(" TEMPORAL_NAMESPACE=%q", links.TemporalNamespace)
		}

		out += "\n"
	}

	_, _ = fmt.Fprintln(w, text.Printable(out+"\nThe console's link signs in one browser. Press Ctrl-C to stop forwarding.")) // the forwards work without it
}
