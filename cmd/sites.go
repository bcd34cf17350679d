package cli

import (
	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/configure"
	"example.com/fairlead/cmd/leasecli"
)

func sitesCommand() *cobra.Command {
	cmd := leasecli.SitesCommand()
	cmd.AddCommand(configure.SiteCommands()...)
	return cmd
}
