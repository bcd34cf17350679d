package contexts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli/explain"
	"example.com/fairlead/internal/pkg/text"
)

// Cluster is one of several contexts that a command acts on.
type Cluster struct {
	Context

	// API is set once Each has reached the cluster. It does not retry, because that would delay the other clusters' output.
	API *client.Client
	// Warn prints a line to standard error, after the cluster's name.
	Warn func(...any)
	// Err is the cluster's first failure.
	Err error

	// flags are the command's. They decide how Err is worded.
	flags *pflag.FlagSet
	// signIn is nil unless the context has a credential plugin.
	signIn func() error
	route  route
	// sameServer has the other selected contexts that may lead to the same installation.
	sameServer []*Cluster
	// reached is closed once outcome is set.
	reached chan struct{}
	outcome outcome
	// operated has the API pods for which a context acts. All clusters of a command share it.
	operated *sync.Map
	// isDuplicate is true if another context stands for this one.
	isDuplicate bool
}

// Row names the cluster in a row of JSON output.
type Row struct {
	Cluster string `json:"cluster"`
	Error   string `json:"error,omitempty"`
}

// Action is the body of a command for several clusters. It prints a row for each cluster that has failed.
type Action func(cmd *cobra.Command, clusters []*Cluster, args []string) error

// AllowSeveral makes cmd run action instead of its RunE if --context is a list or a pattern. The command then fails if
// any cluster has, and refuses the flags in singleOnly. It returns cmd.
func AllowSeveral(cmd *cobra.Command, action Action, singleOnly ...string) *cobra.Command {
	cmd.Flag(Flag).Usage = "`names` of stored contexts or a kubeconfig's: one, a list with commas, or a pattern such as 'prod-*'; overrides $" + Env
	single := cmd.RunE

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		selected, several, err := resolve(cmd.Flags())
		if err != nil || !several {
			return single(cmd, args) // which reports err
		}

		for _, flag := range singleOnly {
			if cmd.Flags().Changed(flag) {
				return fmt.Errorf("--%s takes one context, not %q", flag, Named(cmd.Flags()))
			}
		}

		// client-go gives a plugin the process's own input.
		atTerminal := term.IsTerminal(int(os.Stdin.Fd())) // #nosec G115 -- a file descriptor fits an int
		clusters := newClusters(cmd, selected, newSignIns(atTerminal))
		err = action(cmd, clusters, args)

		return errors.Join(err, summarize(cmd, clusters))
	}

	return cmd
}

// Each calls do in parallel for the clusters that have not failed, and stores its error in Cluster.Err. It returns the
// clusters without those that have turned out to repeat an installation, and their results in the same order.
func Each[T any](ctx context.Context, clusters []*Cluster, do func(*Cluster) (T, error)) (distinct []*Cluster, results []T) {
	all := make([]T, len(clusters))

	var running sync.WaitGroup

	for i, c := range clusters {
		running.Go(func() {
			if c.Err == nil && c.API == nil {
				c.reach(ctx)
			}

			if c.Err == nil && !c.isDuplicate {
				all[i], c.Err = do(c)
			}
		})
	}

	running.Wait()

	for i, c := range clusters {
		if !c.isDuplicate {
			distinct = append(distinct, c)
			results = append(results, all[i])
		}
	}

	return distinct, results
}

// Failures returns a row for each cluster that has failed.
func Failures(clusters []*Cluster) (rows []Row) {
	for _, c := range clusters {
		if c.Err != nil {
			rows = append(rows, c.Row())
		}
	}

	return rows
}

// Row returns the cluster's name, and its error as one printable line.
func (c *Cluster) Row() Row {
	if c.Err == nil {
		return Row{Cluster: c.Name}
	}

	err := c.Err
	if remedy := c.remedy(err); remedy != "" {
		err = explain.WithRemedy(err, remedy)
	}

	message := explain.For(c.flags, err).Error()

	return Row{Cluster: c.Name, Error: text.Printable(strings.Join(strings.Fields(message), " "))}
}

func newClusters(cmd *cobra.Command, selected []Context, users *signIns) (clusters []*Cluster) {
	var (
		printing sync.Mutex
		operated sync.Map
	)

	for _, named := range selected {
		c := &Cluster{Context: named, flags: cmd.Flags(), reached: make(chan struct{}), operated: &operated, Warn: func(words ...any) {
			printing.Lock()
			defer printing.Unlock()

			cmd.PrintErr(named.Name, ": ", fmt.Sprintln(words...))
		}}
		clusters = append(clusters, c)

		if c.Kube == nil {
			continue
		}

		c.Err = users.prepare(cmd.Context(), c)
		if c.Err == nil {
			c.route = routeOf(c.Context)
		}
	}

	for _, c := range clusters {
		c.sameServer = slices.DeleteFunc(slices.Clone(clusters), func(other *Cluster) bool {
			return other == c || other.route == route{} || other.route.server != c.route.server
		})
	}

	return clusters
}

// summarize prints the skipped contexts, and returns an error if any other has failed.
func summarize(cmd *cobra.Command, clusters []*Cluster) error {
	var skipped, failed []string

	for _, c := range clusters {
		if c.isDuplicate {
			skipped = append(skipped, c.Name)
		} else if c.Err != nil {
			failed = append(failed, c.Name)
		}
	}

	if len(skipped) > 0 {
		cmd.PrintErrln("skipped as duplicates of other contexts:", text.Printable(strings.Join(skipped, ", ")))
	}

	if len(failed) == 0 {
		return nil
	}

	return fmt.Errorf("failed on %d of %d clusters: %s", len(failed), len(clusters)-len(skipped), strings.Join(failed, ", "))
}
