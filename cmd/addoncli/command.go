package addoncli

import (
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/text"
)

const listHint = "; fairlead addon list lists them"

// commands holds the settings that tests override.
type commands struct {
	// retryTimeout is how long to retry an unreachable API.
	retryTimeout time.Duration
	// poll is the interval between status reads.
	poll time.Duration
	// reconcileWait is how long to wait for an edit to be reconciled.
	reconcileWait time.Duration
	terminal      func(stream any) bool
}

// Commands returns the `fairlead addon` subcommands that use the HTTP API.
func Commands() []*cobra.Command {
	return commands{retryTimeout: cli.DefaultRetryTimeout, poll: time.Second, reconcileWait: defaultReconcileWait, terminal: isTerminal}.all()
}

func (c commands) all() []*cobra.Command {
	return append(c.gitCommands(), contexts.AllowSeveral(c.list(), listSeveral), c.outdated(), c.images(), c.objects(), c.logs(), c.diff(), c.sync(), c.history(), c.releases(), c.uninstall(), c.eject())
}

// withAPI adds the API connection flags to cmd, and sets the action that cmd runs.
func (c commands) withAPI(cmd *cobra.Command, a cli.Action) *cobra.Command {
	connection := &cli.Connection{RetryTimeout: c.retryTimeout}
	connection.AddFlags(cmd.Flags())
	cmd.RunE = connection.Runs(a)
	return cmd
}

// withOutput is like withAPI, but also adds and validates an --output flag.
func (c commands) withOutput(cmd *cobra.Command, o *cli.Output, a cli.Action) *cobra.Command {
	o.AddFlag(cmd.Flags(), cli.Text, cli.JSON)
	cmd.PreRunE = func(*cobra.Command, []string) error { return o.Check(cli.Text, cli.JSON) }
	return c.withAPI(cmd, a)
}

// requireName requires exactly one argument, the add-on's name.
func requireName(use string) cobra.PositionalArgs {
	return cli.Needs(1, "name the add-on: fairlead addon "+use+listHint)
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// attended reports whether a person can see a question and answer it.
func (c commands) attended(cmd *cobra.Command) bool {
	return c.terminal(cmd.InOrStdin()) && c.terminal(cmd.OutOrStdout())
}

// contextFlag returns the flag that selects the named context, quoted for a shell.
func contextFlag(name string) string {
	return "--context " + text.ShellQuoted(text.Printable(name))
}

func (c commands) coloured(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && c.terminal(w)
}
