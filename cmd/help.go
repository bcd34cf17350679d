package cmd

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/cli"
)

// AnnotationRules names the annotation of a command that has the page with its rules, as a path below docs.
const AnnotationRules = "rules"

// rulePages has the page with the rules of a command. Its subcommands inherit the page.
var rulePages = map[string]string{
	"fairlead":                           "README.md",
	"fairlead activity":                  "operations/activity.md",
	"fairlead addon":                     "addons/reference.md",
	"fairlead addon allow-adopt-changes": "addons/migration.md",
	"fairlead addon catalog":             "addons/gitops.md#catalog",
	"fairlead addon check":               "rules/commands.md#addon-check",
	"fairlead addon diff":                "rules/commands.md#addon-diff",
	"fairlead addon edit":                "addons/gitops.md#edits",
	"fairlead addon import":              "addons/import.md",
	"fairlead addon install":             "addons/gitops.md#catalog",
	"fairlead addon releases":            "addons/rollback.md",
	"fairlead addon resume":              "addons/gitops.md#suspend-in-an-emergency",
	"fairlead addon revisions":           "addons/gitops.md#edits",
	"fairlead addon rollback":            "rules/commands.md#addon-rollback",
	"fairlead addon suspend":             "addons/gitops.md#suspend-in-an-emergency",
	"fairlead addon sync":                "rules/commands.md#addon-sync",
	"fairlead addon uninstall":           "addons/uninstall.md",
	"fairlead api":                       "rules/api.md",
	"fairlead backup":                    "operations/backup.md",
	"fairlead check-config":              "reference/configuration.md",
	"fairlead clusters":                  "addons/clusters.md",
	"fairlead connect":                   "rules/connect.md",
	"fairlead console":                   "operations/console.md",
	"fairlead context":                   "rules/contexts.md",
	"fairlead dev":                       "tutorial.md",
	"fairlead freeze":                    "addons/rollouts.md#freeze",
	"fairlead gateway":                   "rules/gateway.md",
	"fairlead lease":                     "proxies/leases.md",
	"fairlead notify":                    "operations/notifications.md",
	"fairlead pool":                      "proxies/pools.md",
	"fairlead pool import":               "rules/commands.md#pool-import",
	"fairlead provider":                  "proxies/providers.md",
	"fairlead proxy":                     "proxies/providers.md",
	"fairlead restore":                   "operations/backup.md",
	"fairlead server":                    "rules/operations.md#one-machine",
	"fairlead sites":                     "proxies/site-limits.md",
	"fairlead starter":                   "rules/operations.md#components",
	"fairlead status":                    "operations/status.md",
	"fairlead token":                     "operations/api.md#tokens",
	"fairlead traffic":                   "rules/statistics.md#traffic",
	"fairlead unfreeze":                  "addons/rollouts.md#freeze",
	"fairlead usage":                     "rules/statistics.md#usage",
	"fairlead worker":                    "rules/operations.md#components",
}

const helpTemplate = `Usage:
{{- if or (not .HasAvailableSubCommands) (ne .Use .Name)}}
  {{.UseLine}}{{end}}
{{- if .HasAvailableSubCommands}}
  {{.CommandPath}} COMMAND{{end}}

Examples:
{{.Example}}

{{or .Long .Short | trimTrailingWhitespaces}}

Rules: docs/{{index .Annotations "` + AnnotationRules + `"}}
{{- if .Aliases}}
Aliases: {{.NameAndAliases}}{{end}}
{{.UsageString}}`

// listsTemplate is the end of the help. A command may replace it through SetUsageFunc.
const listsTemplate = `
{{- range $group := .Groups}}
{{.Title}}
{{range $.Commands}}{{if and .IsAvailableCommand (eq .GroupID $group.ID)}}  {{rpad .Name .NamePadding}} {{.Short}}
{{end}}{{end}}{{end}}
{{- if .HasAvailableSubCommands}}
{{if .Groups}}Other commands:{{else}}Commands:{{end}}
{{range .Commands}}{{if and (or .IsAvailableCommand (eq .Name "help")) (not .GroupID)}}  {{rpad .Name .NamePadding}} {{.Short}}
{{end}}{{end}}{{end}}
{{- if .HasAvailableLocalFlags}}
Flags:
{{flagUsages .LocalFlags}}{{end}}
{{- if .HasAvailableInheritedFlags}}
Global Flags:
{{flagUsages .InheritedFlags}}{{end}}`

func init() { cobra.AddTemplateFunc("flagUsages", cli.FlagUsages) }

// setHelp gives every command the same layout of its help. Call it when the tree is complete.
func setHelp(root *cobra.Command) {
	root.SetHelpTemplate(helpTemplate)
	root.SetUsageTemplate(listsTemplate)
	completeHelp(root, "")
}

// completeHelp gives cmd and its subcommands the page with their rules, and an example where that is obvious.
func completeHelp(cmd *cobra.Command, inherited string) {
	page := cmp.Or(rulePages[cmd.CommandPath()], inherited)
	cmd.Annotations = map[string]string{AnnotationRules: page}

	var examples []string

	for _, sub := range cmd.Commands() {
		completeHelp(sub, page)

		first, _, _ := strings.Cut(sub.Example, "\n")
		examples = append(examples, first)
	}

	// A group shows an example of each subcommand, and a command without arguments is its own example.
	if cmd.Use == cmd.Name() {
		cmd.Example = cmp.Or(cmd.Example, strings.Join(examples, "\n"), "  "+cmd.CommandPath())
	}
}
