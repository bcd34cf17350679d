package addoncli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/cli/explain"
	"example.com/fairlead/internal/pkg/text"
)

const (
	flagKeepObjects = "keep-objects"
	flagYes         = "yes"
	flagAllClusters = "all-clusters"
	allClustersHelp = "remove the definition even if it selects other clusters too, or may reach them"
)

// uninstallOptions holds the flags of `uninstall`.
type uninstallOptions struct {
	commands
	keep, yes, allClusters, dryRun bool
}

func (c commands) uninstall() *cobra.Command {
	u := uninstallOptions{commands: c}
	cmd := &cobra.Command{
		Use:   "uninstall NAME",
		Short: "Delete an add-on and its objects",
		Long: `Runs the delete hooks, then deletes the add-on's objects in reverse dependency order. CRDs,
namespaces, volumes, volume claims, storage classes and objects marked to be kept are retained.
With --keep-objects, Fairlead stops managing the add-on and everything keeps running.
For an add-on defined in git, the removal is a commit.`,
		Example: `  fairlead addon uninstall longhorn
  fairlead addon uninstall longhorn --` + flagDryRun + `
  fairlead addon uninstall longhorn --` + flagKeepObjects + `
  fairlead addon uninstall longhorn --` + flagYes,
		Args: requireName("uninstall NAME"),
	}
	cmd.Flags().BoolVar(&u.keep, flagKeepObjects, false, "leave its objects in the cluster")
	cmd.Flags().BoolVarP(&u.yes, flagYes, "y", false, "skip the confirmation prompt; does not imply --"+flagAllClusters)
	cmd.Flags().BoolVar(&u.allClusters, flagAllClusters, false, allClustersHelp)
	cmd.Flags().BoolVar(&u.dryRun, flagDryRun, false, "list what would be deleted and retained, and change nothing")

	return c.withAPI(cmd, u.run)
}

func (u *uninstallOptions) run(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
	if !u.yes && !u.dryRun && !u.terminal(cmd.InOrStdin()) {
		return fmt.Errorf("cannot prompt for confirmation; pass --%s, or --%s to list the objects", flagYes, flagDryRun)
	}

	a, err := api.Addon(ctx, args[0])
	if err != nil {
		return err
	}

	summary, digest, err := u.summary(ctx, api, a)
	if err != nil {
		return err
	}

	reach, err := removalReach(ctx, api, a, u.allClusters || u.dryRun, !u.yes)
	if err != nil {
		return err
	}

	out := cmd.OutOrStdout()
	if _, err := fmt.Fprintln(out, summary+dependentsWarning(a)); err != nil {
		return err
	}

	if reach != nil {
		cmd.PrintErrln(text.Printable(reach.Summary()))
	} else if a.GitSync != "" {
		warnOfUnnamedClusters(ctx, api, cmd, "")
	}

	if u.dryRun {
		cmd.PrintErrln("dry run: nothing was changed")
		return nil
	}

	if !u.yes {
		if err := confirmRemoval(cmd, reach); err != nil {
			return err
		}

		u.allClusters = u.allClusters || len(reach.Others()) > 0 // the prompt has named them
	}

	return u.remove(ctx, api, out, a.Name, digest)
}

// remove deletes the add-on. digest is that of the printed list, or "" if none was printed.
func (u *uninstallOptions) remove(ctx context.Context, api *client.Client, out io.Writer, name, digest string) (err error) {
	var removal client.Removal

	switch {
	case digest != "":
		removal, err = api.Uninstall(ctx, name, digest, u.allClusters)
	case u.allClusters:
		removal, err = api.DeleteAddonEverywhere(ctx, name, !u.keep)
	default:
		removal, err = api.DeleteAddon(ctx, name, !u.keep)
	}

	switch {
	case errors.Is(err, client.ErrUnknownAddon): // deleted concurrently
		_, err = fmt.Fprintf(out, "add-on %s is gone\n", name)
	case err == nil && removal.Commit != "":
		_, err = fmt.Fprintf(out, "committed the removal of add-on %s as %.7s\n", name, removal.Commit)
	case err == nil && removal.Uninstall:
		_, err = fmt.Fprintf(out, "add-on %s is being uninstalled; fairlead addon list shows it until it is gone\n", name)
	case err == nil:
		_, err = fmt.Fprintf(out, "add-on %s is being deleted; its objects keep running\n", name)
	}
	return err
}

// removalReach returns the clusters that a removal reaches, or nil if they are unknown. It refuses before the prompt
// what the API would refuse after it. If the caller prompts, the answer can allow the clusters that are only possible.
func removalReach(ctx context.Context, api *client.Client, a client.AddonDetails, allClusters, prompts bool) (*client.Reach, error) {
	if a.GitSync == "" {
		return nil, nil
	}

	d, _ := api.Definition(ctx, a.Name) // the removal reports that git is unavailable
	leftToPrompt := prompts && d.PossibleReach != nil

	if refusal := d.KnownReach().RemovalRefusal(d.File); refusal != "" && !allClusters && !leftToPrompt {
		return nil, errors.New(text.Printable(refusal))
	}

	return d.KnownReach(), nil
}

// confirmRemoval prompts for confirmation, and names the other clusters that may lose the add-on. reach may be nil.
func confirmRemoval(cmd *cobra.Command, reach *client.Reach) error {
	if others := reach.Others(); len(others) > 0 {
		verb := "also removes"
		if reach.Possible {
			verb = "may also remove"
		}

		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "This %s it from %s. ", verb, text.Printable(strings.Join(others, ", "))); err != nil {
			return err
		}
	}

	return cli.Continue(cmd)
}

// summary names the objects that will be deleted and retained, and returns the digest of that list, if any. It returns an
// error if the uninstall is refused.
func (u *uninstallOptions) summary(ctx context.Context, api *client.Client, a client.AddonDetails) (summary, digest string, err error) {
	name := text.Printable(a.Name)
	if u.keep {
		return fmt.Sprintf("add-on %s will be deleted; its objects (%d) keep running unmanaged", name, a.ObjectsTotal), "", nil
	}
	plan, err := api.PlanUninstall(ctx, a.Name)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Code == "cannot_uninstall" {
		return "", "", errors.New(text.Printable(refusal.Message))
	}

	if err != nil && u.dryRun {
		return "", "", err
	}

	if err != nil { // the worker may be down, and the uninstall can wait for it
		return fmt.Sprintf("add-on %s will be deleted with up to %d objects\nwarning: %s", name, a.ObjectsTotal, text.Printable(explain.Text(err))), "", nil
	}
	lines := []string{fmt.Sprintf("add-on %s will be deleted with %d of its %d objects", name, len(plan.Deleted), len(plan.Deleted)+len(plan.Retained))}
	for _, item := range plan.Deleted {
		lines = append(lines, "  delete  "+describeItem(item))
	}
	for _, item := range plan.Retained {
		lines = append(lines, "  retain  "+describeItem(item))
	}

	return strings.Join(lines, "\n"), plan.Digest, nil
}

// describeItem formats an object as "Deployment.apps shop/web", followed by its note.
func describeItem(i client.PlanItem) string {
	id := strings.TrimSuffix(i.Kind+"."+i.Group, ".") + " " + strings.TrimPrefix(i.Namespace+"/"+i.Name, "/")
	return text.Printable(strings.TrimSuffix(id+": "+i.Note, ": "))
}

// dependentsWarning returns a warning line that names the add-on's dependents, or "".
func dependentsWarning(a client.AddonDetails) string {
	if len(a.Dependents) == 0 {
		return ""
	}

	return "\nwarning: these add-ons depend on it: " + text.Printable(strings.Join(a.Dependents, ", ")) +
		"\nif you are removing them too, uninstall them first; their finalizers may need this add-on"
}
