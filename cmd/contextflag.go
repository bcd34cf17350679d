package cmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/contexts"
)

// acceptContextAnywhere lets help, completion and the errors for typos work with --context on the line, as in an alias.
// A command that uses contexts has a flag of its own, which hides this one. Any other that would act refuses the flag.
// Call it before cobra's help and completion commands are added.
func acceptContextAnywhere(root *cobra.Command) {
	root.PersistentFlags().String(contexts.Flag, "", "")
	root.Flag(contexts.Flag).Hidden = true

	// Otherwise, cobra takes the flag in `fairlead --help --context prod` for the value of --help, and prod for a command.
	root.InitDefaultHelpFlag()

	refuseUnusedContext(root)
}

func refuseUnusedContext(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		refuseUnusedContext(sub)
	}

	if cmd.HasSubCommands() || cmd.Name() == "version" {
		return
	}

	own := cmd.Args
	if own == nil {
		own = cobra.ArbitraryArgs
	}

	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if cmd.Root().PersistentFlags().Changed(contexts.Flag) {
			return fmt.Errorf("`%s` does not act on a context; omit --%s", cmd.CommandPath(), contexts.Flag)
		}

		return own(cmd, args)
	}
}
