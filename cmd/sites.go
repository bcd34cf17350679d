package cmd

import (
	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/leasecli"
)

func sitesCommand() *cobra.Command {
	cmd := leasecli.SitesCommand()
	cmd.AddCommand(newSiteCommands()...)
	return cmd
}
