package cmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// newReceiverCommands returns the subcommands of `fairlead notify` that manage receivers.
func newReceiverCommands() []*cobra.Command {
	remove := &cobra.Command{
		Use:     "rm NAME",
		Aliases: []string{"remove", "delete"},
		Short:   "Remove a receiver, with its URL and key",
		Example: "  fairlead notify rm ops-slack --yes",
		Args:    oneName,
	}
	return []*cobra.Command{
		addReceiverCommand(),
		listCommand("List the receivers, without their URLs", (*client.Client).Receivers, printReceivers),
		removing(remove, (*client.Client).RemoveReceiver),
	}
}

func addReceiverCommand() *cobra.Command {
	var spec client.ReceiverSpec
	var urlFile, keyFile string
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Send notifications to a Slack channel or a webhook",
		Long: `Reads the URL, which is a credential, from a prompt, from --url-file or from standard input.
For a webhook without --signing-key-file, it generates a signing key and prints it once.`,
		Example: `  fairlead notify add ops-slack
  fairlead notify add pager --url-file pager.url --types component-down,pool-stalled`,
		Args: oneName,
	}
	f := cmd.Flags()
	f.StringVar(&urlFile, "url-file", "", "`file` with the URL, or - for standard input")
	f.StringVar(&keyFile, "signing-key-file", "", "`file` with the key that signs a webhook's requests")
	f.StringVar(&spec.Format, "format", "", "`format`: json or slack (default: slack for hooks.slack.com, otherwise json)")
	f.StringSliceVar(&spec.Types, "types", nil, "`types` of notification to send (default: all)")
	return calling(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) (err error) {
		spec.Name = args[0]

		warnIfReadOnly(ctx, api, cmd, "receivers")

		if spec.URL, err = readCredential(cmd, urlFile, "the URL"); err != nil {
			return err
		}
		if keyFile != "" {
			if spec.SigningKey, err = readCredential(cmd, keyFile, "the signing key"); err != nil {
				return err
			}
		}
		added, err := api.AddReceiver(ctx, spec)
		added.Message += "; `fairlead notify test` sends a test"
		if added.SigningKey != "" {
			added.Message += "\nsigning key, shown only this once: " + added.SigningKey
		}
		return report(cmd, added.Change, err)
	})
}

func printReceivers(cmd *cobra.Command, receivers []client.Receiver) error {
	t := cli.NewTable(cmd.OutOrStdout(), "NAME", "FORMAT", "TYPES", "FROM --notify", "PROBLEM")
	for _, r := range receivers {
		t.Row(r.Name, r.Format, cmp.Or(strings.Join(r.Types, ","), "all"), fmt.Sprint(r.Fixed), r.Problem)
	}
	return t.Flush()
}
