package addoncli

import (
	"context"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
)

func (c commands) list() *cobra.Command {
	o := cli.Text
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List add-ons and their pending changes",
		Example: `  fairlead addon list
  fairlead addon list -o json`,
		Args: cobra.NoArgs,
	}
	return c.withOutput(cmd, &o, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		all, err := api.Addons(ctx)
		if err != nil {
			return err
		}
		if o == cli.JSON {
			return cli.PrintJSON(cmd.OutOrStdout(), struct {
				Addons []client.Addon `json:"addons"`
				Count  int            `json:"count"`
			}{all, len(all)})
		}
		t := cli.NewTable(cmd.OutOrStdout(), "NAME", "PHASE", "NAMESPACE", "REVISION", "HEALTH", "PENDING", "MESSAGE")
		for _, a := range all {
			phase := a.Phase
			if a.Deleting {
				phase = "Deleting"
			}
			if a.Uninstalling {
				phase = "Uninstalling"
			}
			t.Row(cell(a.Name), phase, a.Namespace, cell(a.Revision), a.Health, summarizePlan(a.Plan), statusLine(a))
		}
		return t.Flush()
	})
}
