package addoncli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
)

// gitCommands are the commands that read and commit definitions.
func (c commands) gitCommands() []*cobra.Command {
	return []*cobra.Command{c.catalog(), c.install(), c.edit(), c.revisions(), c.rollback(), c.suspend(), c.resume(), c.allowAdoptChanges()}
}

func (c commands) allowAdoptChanges() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "allow-adopt-changes NAME",
		Short:   "Let a blocked adoption change existing objects, with a commit",
		Long:    "Commits allowAdoptChanges: true. In a definition with the field clusters, that is an override for this cluster only.",
		Example: `  fairlead addon allow-adopt-changes longhorn`,
		Args:    requireName("allow-adopt-changes NAME"),
	}

	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		// The clusters of a selector are not announced, because the override reaches none of the others.
		out := c.commitPrinter(cmd)
		d, _ := out.read(ctx, api, args[0])
		out.announce(d.PossibleReach, "the change")

		return out.result(api.PatchAddon(ctx, args[0], client.AddonPatch{AllowAdoptChanges: new(true)}))
	})
}

// checkNotPaused returns an error if an annotation pauses the add-on, because no commit can remove it.
func checkNotPaused(ctx context.Context, api *client.Client, name string) error {
	a, err := api.Addon(ctx, name)
	if errors.Is(err, client.ErrUnknownAddon) {
		return nil // its GitSync has not read the definition yet
	}

	if err != nil {
		return err
	}
	var spec struct{ Suspend bool }
	if err := json.Unmarshal(a.Spec, &spec); err != nil {
		return err
	}
	if a.Suspended && !spec.Suspend {
		return fmt.Errorf("an annotation still pauses add-on %s; remove it with: kubectl annotate radd %[1]s rendimiento.ai/paused-", name)
	}
	return nil
}

func (c commands) edit() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "edit NAME",
		Short: "Edit an add-on's definition and commit it",
		Long: `Opens the definition in $VISUAL or $EDITOR and commits the result. If the result is invalid, or
the file changed in git meanwhile, nothing is committed and your text is saved. If you have
proposed an edit that is not merged yet, the command starts from that text, and adds to its pull request.`,
		Example: `  fairlead addon edit longhorn
  fairlead addon edit longhorn -f longhorn.yaml`,
		Args: requireName("edit NAME"),
	}
	cmd.Flags().StringVarP(&file, "filename", "f", "", "replace the definition with this `file`, or - for standard input")
	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		current, err := api.Draft(ctx, args[0])
		if err != nil {
			return err
		}

		if p := current.Proposal; p != nil {
			cmd.PrintErrf("note: this edit starts from an open proposal, and not from the branch: %s\n", text.Printable(p.Summary()))
		}

		out := c.commitPrinter(cmd)
		commit := func(file string) error {
			text, err := readInput(cmd, file)
			if err != nil {
				return err
			}

			// The new text may select other clusters than the current one.
			put := client.AddonPut{YAML: text, Version: current.Version}
			if _, err := out.announcePut(ctx, api, args[0], put); err != nil {
				return err
			}

			return out.result(api.PutAddon(ctx, args[0], put))
		}
		if file != "" {
			return commit(file)
		}

		_ = out.announceFile(ctx, api, args[0]) // the commit reports an error

		return inEditor(cmd, current.YAML, commit)
	})
}

func inEditor(cmd *cobra.Command, text string, commit func(file string) error) error {
	draft, err := os.CreateTemp("", "fairlead-edit-*.yaml")
	if err != nil {
		return err
	}
	_, err = draft.WriteString(text)
	if err := errors.Join(err, draft.Close()); err != nil {
		return err
	}
	// As in git, the variable is a shell command, such as "code --wait".
	command := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi") + ` "$1"`
	editor := exec.CommandContext(cmd.Context(), "sh", "-c", command, "sh", draft.Name()) // #nosec G204 G702 -- the user's own editor
	editor.Stdin, editor.Stdout, editor.Stderr = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	if err := editor.Run(); err != nil {
		return fmt.Errorf("run the editor on %s: %w", draft.Name(), err)
	}

	err = commit(draft.Name())
	if apiErr, ok := errors.AsType[*client.Error](err); ok && apiErr.Proposal != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}

	if err != nil {
		return fmt.Errorf("%w\nyour text is saved in %s", err, draft.Name())
	}
	return os.Remove(draft.Name())
}

func (c commands) revisions() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "revisions NAME",
		Short:   "List the commits that changed an add-on's definition",
		Example: `  fairlead addon revisions longhorn`,
		Args:    requireName("revisions NAME"),
	}

	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		revisions, err := api.Revisions(ctx, args[0])
		if err != nil {
			return err
		}
		t := cli.NewTable(cmd.OutOrStdout(), "COMMIT", "WHEN", "AUTHOR", "SUBJECT")
		for _, r := range revisions {
			t.Row(fmt.Sprintf("%.7s", r.Commit), formatTime(r.Time), cell(r.Author), cell(r.Subject)+linkOf(r.PullRequestURL))
		}
		return t.Flush()
	})
}
