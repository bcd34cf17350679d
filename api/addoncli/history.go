package addoncli

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// hashWidth is the length to which plan hashes are truncated in tables.
const hashWidth = 12

var commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)

func (c commands) history() *cobra.Command {
	o := cli.Text
	cmd := &cobra.Command{
		Use:   "history NAME",
		Short: "List an add-on's recent syncs",
		Long: `Lists the last 10 syncs, newest first. An approver is marked "unverified" unless the approval
was made with an API token, because anyone who can edit the Addon can write a name.`,
		Example: `  fairlead addon history longhorn
  fairlead addon history longhorn -o json`,
		Args: requireName("history NAME"),
	}
	return c.withOutput(cmd, &o, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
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
			t.Row(formatTime(h.At), cell(origin(a.History, h.Revision)), text.Head(cell(h.PlanHash), hashWidth, "…"), formatApprover(h), h.Outcome, cell(text.Joined(commitOf(h.Commit, h.Author, h.Subject), h.Message))+linkOf(h.CommitURL))
		}
		return t.Flush()
	})
}

// origin returns what a table shows for a revision. The revision of a git source is the last commit of a push, so origin
// prefers the commit that caused its oldest sync. History must have the newest sync first.
func origin(history []client.AddonSync, revision string) string {
	for _, h := range slices.Backward(history) {
		if h.Revision == revision && h.Commit != "" && commitID.MatchString(revision) {
			return h.Commit
		}
	}
	return revision
}

func formatApprover(h client.AddonSync) string {
	if h.Who == "" || h.Verified {
		return cell(h.Who)
	}
	return cell(h.Who) + " (unverified)"
}

// linkOf returns the suffix that links a row's commit.
func linkOf(commitURL string) string { return strings.TrimRight(" "+sanitize(commitURL), " ") }
