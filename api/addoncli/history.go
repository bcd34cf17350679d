package addoncli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// hashWidth truncates plan hashes in tables.
const hashWidth = 12

func (c commands) history() *cobra.Command {
	o := cli.Text
	cmd := &cobra.Command{
		Use:   "history NAME",
		Short: "List an add-on's recent syncs",
		Long: `Lists the last 10 syncs, newest first. An approver is marked "unverified" unless the approval
was made with an API token, because anyone who can edit the Addon can write a name.`,
		Example: `  fairlead addon history longhorn
  fairlead addon history longhorn -o json`,
		Args: named("history NAME"),
	}
	return c.formatted(cmd, &o, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		a, err := api.Addon(ctx, args[0])
		if err != nil {
			return err
		}
		slices.Reverse(a.History)
		if o == cli.JSON {
			return cli.PrintJSON(cmd.OutOrStdout(), struct {
				History []client.AddonSync `json:"history"`
			}{a.History})
		}
		t := cli.NewTable(cmd.OutOrStdout(), "WHEN", "REVISION", "PLAN", "WHO", "OUTCOME", "MESSAGE")
		for _, h := range a.History {
			t.Row(at(h.At), line(h.Revision), text.Head(line(h.PlanHash), hashWidth, "…"), who(h), h.Outcome, line(text.Joined(commitOf(h.Commit, h.Author, h.Subject), h.Message)))
		}
		return t.Flush()
	})
}

func who(h client.AddonSync) string {
	if h.Who == "" || h.Verified {
		return line(h.Who)
	}
	return line(h.Who) + " (unverified)"
}
