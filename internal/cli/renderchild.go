package cli

import (
	"os"

	"github.com/spf13/cobra"

	"example.com/fairlead/activities/addon/render/child"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/app"
)

func renderChildCommand() *cobra.Command {
	return &cobra.Command{
		Use:    app.RenderChildName,
		Short:  "Render charts for the parent process",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(*cobra.Command, []string) error { return child.Serve(os.Stdin, os.Stdout) },
	}
}

func buildChildCommand() *cobra.Command {
	return &cobra.Command{
		Use:    isolate.ChildName,
		Short:  "Build folders and apply patches for the parent process",
		Hidden: true,
		Args:   cobra.NoArgs,
		Run:    func(*cobra.Command, []string) { isolate.Serve() },
	}
}
