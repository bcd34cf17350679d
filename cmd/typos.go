package cmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/cli/explain"
)

// refuseTypos makes an unknown subcommand an error throughout the tree. By default, cobra does that only at the root,
// and elsewhere prints the help and succeeds.
func refuseTypos(root *cobra.Command) {
	// cobra would add these two only when it runs a command.
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()

	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return fmt.Errorf("%w; see `%s --help`", err, cmd.CommandPath())
	})

	for _, cmd := range root.Commands() {
		if cmd.Name() == "help" {
			cmd.Args = knownTopic
			cmd.Example = "  fairlead help addon sync"
		}
		requireKnownSubcommand(cmd)
	}
}

// execute runs root. It also fails on an unknown subcommand before --help, for which cobra checks no arguments.
func execute(ctx context.Context, root *cobra.Command, args []string) error {
	// `fairlead --help WORD` prints the general help if WORD is not a command.
	if len(args) == 2 && (args[0] == "--help" || args[0] == "-h") {
		if _, _, err := root.Find(args); err != nil {
			args = args[:1]
		}
	}

	root.SetArgs(args)

	cmd, err := root.ExecuteContextC(ctx)

	// cobra's own error for an unknown command of the root has several lines, or no remedy.
	if _, _, unknown := root.Find(args); err != nil && unknown != nil {
		_ = root.ParseFlags(args) // the words before an unknown flag are enough

		if root.Flags().NArg() > 0 {
			return unknownCommand(root, root.Flags().Arg(0))
		}
	}

	if err != nil {
		return explain.For(cmd.Flags(), inFlags(cmd, err))
	}

	if !cmd.HasSubCommands() {
		return nil
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

func requireKnownSubcommand(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		requireKnownSubcommand(sub)
	}

	if takesArguments := cmd.Use != cmd.Name(); takesArguments && !cmd.HasSubCommands() {
		return
	}
	if !cmd.Runnable() { // cobra validates only the arguments of a command that runs
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	own := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && own != nil {
			return own(cmd, args)
		}

		// A command such as `sites [HOST]` has arguments of its own beside its subcommands.
		if len(args) == 0 || own != nil && own(cmd, args) == nil {
			return nil
		}
		return unknownCommand(cmd, args[0])
	}
}

func knownTopic(help *cobra.Command, args []string) error {
	cmd, rest, _ := help.Root().Find(args) // on an error, rest has the unknown word too
	if len(rest) > 0 && cmd.HasSubCommands() {
		return unknownCommand(cmd, rest[0])
	}
	return nil
}

func unknownCommand(parent *cobra.Command, name string) error {
	message := fmt.Sprintf("unknown command %q for %q; ", name, parent.CommandPath())
	if parent.CommandPath() == "fairlead proxy" { // its name suggests that it manages proxies
		return errors.New(message + "`fairlead status` lists the proxies, and `fairlead pool` changes them")
	}

	parent.SuggestionsMinimumDistance = 2
	if similar := parent.SuggestionsFor(name); len(similar) > 0 {
		return errors.New(message + "did you mean " + strings.Join(similar, " or ") + "?")
	}
	return errors.New(message + "see `" + parent.CommandPath() + " --help`")
}
