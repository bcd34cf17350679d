package addoncli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// reachesEveryCluster is all that is known if the GitSync names no cluster.
	reachesEveryCluster = "the commit reaches every cluster that reads this add-on's file"
	// reachTimeout bounds what an unavailable git host adds to a command, which may be an urgent suspension.
	reachTimeout = 5 * time.Second
)

// commitPrinter prints the result of a commit, and names its clusters: before the commit on a terminal, and after it in a
// script.
type commitPrinter struct {
	cmd *cobra.Command
	// atTerminal is true if the input is a terminal, and attended if the output is one too.
	atTerminal, attended bool
	// hint follows the sentence that announce prints.
	hint string
	// announced is the summary of the reach that announce printed last.
	announced string
}

func (c commands) commitPrinter(cmd *cobra.Command) *commitPrinter {
	atTerminal := c.terminal(cmd.InOrStdin())
	return &commitPrinter{cmd: cmd, atTerminal: atTerminal, attended: atTerminal && c.terminal(cmd.OutOrStdout())}
}

// announceFile names the clusters that get an add-on's definition, on a terminal.
func (p *commitPrinter) announceFile(ctx context.Context, api *client.Client, name string) error {
	d, err := p.read(ctx, api, name)
	p.announce(d.KnownReach(), "a commit to "+d.File)

	return err
}

// announcePut names the clusters that a put would reach, and returns its dry run. In a script, the result is zero.
func (p *commitPrinter) announcePut(ctx context.Context, api *client.Client, name string, put client.AddonPut) (client.Commit, error) {
	if !p.atTerminal {
		return client.Commit{}, nil
	}

	put.DryRun = true
	trial, err := api.PutAddon(ctx, name, put)
	p.announce(trial.KnownReach(), "the change")

	return trial, err
}

// read returns an add-on's definition. In a script, the result is zero.
func (p *commitPrinter) read(ctx context.Context, api *client.Client, name string) (client.Definition, error) {
	if !p.atTerminal {
		return client.Definition{}, nil
	}

	return api.TryDefinition(ctx, name, reachTimeout)
}

// announce names the clusters of a reach, unless it has just done so. reach may be nil.
func (p *commitPrinter) announce(reach *client.Reach, subject string) {
	if reach != nil && len(reach.Clusters) > 0 && reach.Summary() != p.announced {
		p.announced = reach.Summary()
		p.cmd.PrintErrln(text.Printable(reach.SummaryOf(subject)) + p.hint)
	}
}

// result prints the result of a change, or returns its error.
func (p *commitPrinter) result(done client.Commit, err error) error {
	if err != nil {
		return err
	}

	line := fmt.Sprintf("committed %s as %.7s\n", text.Printable(done.File), done.Commit)
	if done.Commit == "" {
		line = text.Printable(done.File) + " is unchanged\n"
	}

	reach := done.KnownReach()
	matters := reach != nil && (done.Commit != "" || reach.Overridden)
	onScreen := p.attended && reach.Summary() == p.announced

	if _, err := fmt.Fprint(p.cmd.OutOrStdout(), line); err != nil || !matters || onScreen {
		return err
	}

	// For a definition without the field clusters, scripts rely on a standard output of one line.
	out := p.cmd.OutOrStdout()
	if reach.Possible {
		out = p.cmd.ErrOrStderr()
	}

	_, err = fmt.Fprintln(out, text.Printable(reach.Summary()))

	return err
}

// warnOfUnnamedClusters describes a commit whose reach is not known. It prints nothing in a single cluster.
func warnOfUnnamedClusters(ctx context.Context, api *client.Client, cmd *cobra.Command, hint string) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()

	if !api.IsSingleCluster(ctx) {
		cmd.PrintErrln(reachesEveryCluster + hint)
	}
}
