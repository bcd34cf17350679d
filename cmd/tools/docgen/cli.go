package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	fairlead "example.com/fairlead/cmd"
)

// cliPage documents root and its visible subcommands.
func cliPage(root *cobra.Command) string {
	return "# CLI reference\n\n`fairlead COMMAND --help` prints the same text. `fairlead completion` generates shell completions.\n" + commandSection(root)
}

// commandSection documents cmd, followed by its subcommands. A persistent flag is listed only
// under the command that declares it.
func commandSection(cmd *cobra.Command) string {
	page := "\n## " + cmd.CommandPath() + "\n\n"
	page += "Usage: " + code(cmd.UseLine()) + "\n"
	page += "\n```sh" + strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n") + "\n```\n\n"

	if cmd.Long == "" {
		page += prose(cmd.Short) + ".\n"
	} else {
		page += "```text\n" + strings.TrimSpace(cmd.Long) + "\n```\n" // a code block preserves the terminal layout
	}

	rules := cmd.Annotations[fairlead.AnnotationRules]
	page += "\nRules: [" + rules + "](../" + rules + ")\n"

	if len(cmd.Aliases) > 0 {
		page += "\nAliases: " + code(strings.Join(cmd.Aliases, "`, `")) + "\n"
	}
	page += flagTable("Flag", cmd.LocalNonPersistentFlags())
	page += flagTable("Flag (also for subcommands)", cmd.PersistentFlags())

	var index, sections string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			index += row("["+sub.Name()+"](#"+strings.ReplaceAll(sub.CommandPath(), " ", "-")+")", prose(sub.Short))
			sections += commandSection(sub)
		}
	}
	if index != "" {
		page += table("Command", "Description") + index
	}
	return page + sections
}

// flagTable lists the visible flags, and is empty if there are none.
func flagTable(title string, flags *pflag.FlagSet) string {
	var rows string
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		argument, usage := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + argument)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		value := f.DefValue
		if slices.Contains([]string{"false", "0", "0s", "[]"}, value) {
			value = "" // like --help, omit zero values
		}
		rows += row(code(name), code(value), prose(usage))
	})
	if rows == "" {
		return ""
	}
	return table(title, "Default", "Description") + rows
}
