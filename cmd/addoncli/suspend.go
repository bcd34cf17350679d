package addoncli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

// ErrPausedLocally means that `suspend` could not commit, and paused the add-on with an annotation instead.
var ErrPausedLocally = errors.New("paused in this cluster only")

func (c commands) suspend() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "suspend NAME",
		Short:   "Stop syncing an add-on, with a commit or in this cluster only",
		Example: `  fairlead addon suspend longhorn`,
		Long:    "Commits suspend: true. If that fails, pauses the add-on in this cluster only, and exits with 4.",
		Args:    requireName("suspend NAME"),
	}
	local := cmd.Flags().Bool("local", false, "pause it in this cluster only, without a commit")
	yes := cmd.Flags().BoolP(flagYes, "y", false, "skip the confirmation prompt on a terminal")

	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		if *local {
			_, err := api.PauseAddon(ctx, args[0], true)
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "add-on %s is paused in this cluster only\n", args[0])
			}

			return err
		}

		out := c.commitPrinter(cmd)
		out.hint = "; --local pauses it in this cluster only"
		_ = out.announceFile(ctx, api, args[0]) // the commit reports an error

		if out.atTerminal && out.announced == "" {
			warnOfUnnamedClusters(ctx, api, cmd, out.hint)
		}

		if !*yes && out.atTerminal {
			if err := cli.Continue(cmd); err != nil {
				return err
			}
		}

		done, err := api.SuspendAddon(ctx, args[0])
		if errors.As(err, new(*client.Error)) {
			if _, pauseErr := api.PauseAddon(ctx, args[0], true); pauseErr == nil {
				return fmt.Errorf("add-on %s is %w, until you run fairlead addon resume %s\n%w", args[0], ErrPausedLocally, args[0], err)
			}
		}

		if !out.atTerminal && done.KnownReach() == nil {
			warnOfUnnamedClusters(ctx, api, cmd, out.hint)
		}

		return out.result(done, err)
	})
}

func (c commands) resume() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "resume NAME",
		Short:   "Undo suspend, in this cluster and in git",
		Example: `  fairlead addon resume longhorn`,
		Args:    requireName("resume NAME"),
	}
	local := cmd.Flags().Bool("local", false, "only end the pause in this cluster, even one that kubectl set")

	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		before, err := api.Addon(ctx, args[0])
		if err != nil && !errors.Is(err, client.ErrUnknownAddon) {
			return err
		}

		if *local || before.PausedBy != "" {
			after, err := api.PauseAddon(ctx, args[0], false)

			switch {
			case err != nil:
				return err
			case !after.Suspended: // git may still be unavailable, and is not needed
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "add-on %s is resumed in this cluster\n", args[0])
				return err
			case *local:
				return fmt.Errorf("add-on %s is not paused, but its definition still suspends it; omit --local", args[0])
			}
		}

		out := c.commitPrinter(cmd)
		_ = out.announceFile(ctx, api, args[0]) // the commit reports an error

		if err := out.result(api.PatchAddon(ctx, args[0], client.AddonPatch{Suspend: new(false)})); err != nil {
			return err
		}

		return checkNotPaused(ctx, api, args[0])
	})
}
