package addoncli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
)

func (c commands) outdated() *cobra.Command {
	o, all := cli.Text, false
	cmd := &cobra.Command{
		Use:   "outdated",
		Short: "List add-ons whose chart has a newer version",
		Long: `Lists the add-ons whose chart or OCI artifact has a newer version than the running one. IN RANGE is the newest
version that source.helm.version or source.oci.semver allows, and LATEST is the newest overall. The server queries the
repositories with each add-on's credentials. If one cannot be read, the command lists the others and fails.`,
		Example: `  fairlead addon outdated
  fairlead addon outdated --all -o json`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().BoolVar(&all, "all", false, "also list the charts that are up to date or not installed yet")
	return c.withOutput(cmd, &o, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		charts, err := api.ChartVersions(ctx)
		if err != nil {
			return err
		}
		charts = slices.DeleteFunc(charts, func(v client.ChartVersions) bool { return !all && !v.Outdated && v.Error == "" })
		var failures []error
		t := cli.NewTable(cmd.OutOrStdout(), "NAME", "CHART", "RUNNING", "WANTED", "IN RANGE", "LATEST")
		for _, v := range charts {
			if v.Error != "" {
				failures = append(failures, fmt.Errorf("add-on %s was not checked: %s", v.Addon, oneLine(v.Error)))
				v.InRange, v.Latest = "unknown", "unknown"
			}
			if o == cli.Text {
				t.Row(v.Addon, cell(v.Chart), cell(v.Running), cell(v.Wanted), cell(v.InRange), cell(v.Latest))
			}
		}
		switch {
		case o == cli.JSON:
			err = cli.PrintJSON(cmd.OutOrStdout(), map[string][]client.ChartVersions{"charts": charts})
		case len(charts) == 0:
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "no add-on has a newer chart version")
		default:
			err = t.Flush()
		}
		return errors.Join(append(failures, err)...)
	})
}

func (c commands) images() *cobra.Command {
	o := cli.Text
	cmd := &cobra.Command{
		Use:   "images [NAME]",
		Short: "List the container images that add-ons run",
		Long: `Lists the images in the objects and hooks that each add-on last applied, including init containers,
CronJobs and custom resources. A plan that is still pending does not count. Secrets are masked.`,
		Example: `  fairlead addon images | grep openssl
  fairlead addon images longhorn -o json`,
		Args: cobra.MaximumNArgs(1),
	}
	return c.withOutput(cmd, &o, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		all, err := api.Images(ctx, strings.Join(args, ""))
		if err != nil {
			return err
		}
		var failures []error
		for _, a := range all {
			if a.Error != "" {
				failures = append(failures, fmt.Errorf("the images of add-on %s are missing: %s", a.Addon, oneLine(a.Error)))
			}
		}
		if o == cli.JSON {
			return errors.Join(append(failures, cli.PrintJSON(cmd.OutOrStdout(), map[string][]client.AddonImages{"addons": all}))...)
		}
		t := cli.NewTable(cmd.OutOrStdout(), "NAME", "NAMESPACE", "OBJECT", "CONTAINER", "IMAGE")
		for _, a := range all {
			for _, i := range a.Images {
				object := strings.ToLower(i.Object.Kind) + "/" + i.Object.Name
				t.Row(a.Addon, i.Object.Namespace, cell(marked(object, i.Hook, "hook")), cell(marked(i.Container, i.Init, "init")), oneLine(i.Image))
			}
		}
		return errors.Join(append(failures, t.Flush())...)
	})
}

func marked(name string, is bool, mark string) string {
	if is {
		return name + " (" + mark + ")"
	}
	return name
}
