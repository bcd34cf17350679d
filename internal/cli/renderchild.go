package cli

import (
	"os"

	"github.com/spf13/cobra"

	"example.com/fairlead/internal/addons/isolate"
)

func renderChildCommand() *cobra.Command {
	return &cobra.Command{
		Use:     isolate.ChildName,
		Aliases: []string{"render-child"}, // for the Command of a child.Renderer
		Short:   "Render charts and build folders for the parent process",
		Hidden:  true,
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return isolate.Serve(os.Stdin, os.Stdout) },
	}
}
