package addoncli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// ejectTimeout is how long to wait for an eject. It allows for a git sync and the download of the chart.
const ejectTimeout = 5 * time.Minute

func (c commands) eject() *cobra.Command {
	var yes, allClusters bool
	cmd := &cobra.Command{
		Use:   "eject NAME",
		Short: "Hand an add-on's release over to Helm",
		Long: `Writes Helm's release record and deletes the add-on without touching its objects, so that
helm upgrade continues the release. The record holds all values, including those from valuesFrom,
in a Secret in the release namespace. For an add-on defined in git, the removal is a commit.`,
		Example: "  fairlead addon eject longhorn",
		Args:    requireName("eject NAME"),
	}
	cmd.Flags().BoolVarP(&yes, flagYes, "y", false, "skip the confirmation prompt on a terminal")
	cmd.Flags().BoolVar(&allClusters, flagAllClusters, false, allClustersHelp+"; those get no Helm record")
	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		a, err := api.Addon(ctx, args[0])
		if err != nil {
			return err
		}

		prompts := !yes && c.terminal(cmd.InOrStdin())

		reach, err := removalReach(ctx, api, a, allClusters, prompts)
		if err != nil {
			return err
		}

		// Without the flag, the prompt below names the other clusters.
		eject := api.EjectAddon
		if allClusters || len(reach.Others()) > 0 {
			eject = api.EjectAddonEverywhere
		}

		if reach != nil {
			cmd.PrintErrln(text.Printable(reach.Summary()) + "; only this cluster gets Helm's record")
		}

		cmd.PrintErrf("Helm's record will hold all values, including valuesFrom, in namespace %s, and helm uninstall can delete volumes%s\n",
			text.Printable(a.Namespace), dependentsWarning(a))

		if prompts {
			if err := confirmRemoval(cmd, reach); err != nil {
				return err
			}
		}

		if _, err := eject(ctx, a.Name); err != nil {
			return err
		}
		if err := c.awaitEjected(ctx, api, a); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "add-on %s now belongs to Helm; see helm list --namespace %s\n", a.Name, text.Printable(a.Namespace))
		return err
	})
}

func (c commands) awaitEjected(ctx context.Context, api *client.Client, before client.AddonDetails) error {
	err := wait.PollUntilContextTimeout(ctx, c.poll, ejectTimeout, true, func(ctx context.Context) (bool, error) {
		a, err := api.Addon(ctx, before.Name)
		switch {
		case errors.Is(err, client.ErrUnknownAddon), err == nil && a.UID != before.UID:
			return true, nil
		case err == nil && a.Deleting && a.Phase == phaseError:
			return false, errors.New(text.Printable(a.Message))
		}
		return false, err
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("add-on %s is still not ejected after %s; check that the worker and the starter are running", before.Name, ejectTimeout)
	}
	return err
}
