package cmd

import (
	"os"

	"github.com/spf13/cobra"

	"example.com/fairlead/internal/addons/isolate"
)

func renderChildCommand() *cobra.Command {
	return &cobra.Command{
		Use:    isolate.ChildName,
		Short:  "Render charts and build folders for the parent process",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(*cobra.Command, []string) error { return isolate.Serve(os.Stdin, os.Stdout) },
	}
}
