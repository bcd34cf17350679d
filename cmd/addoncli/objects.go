package addoncli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
)

const yamlOutput cli.Output = "yaml"

func (c commands) objects() *cobra.Command {
	o, namespace := cli.Text, ""
	cmd := &cobra.Command{
		Use:   "objects NAME [KIND/OBJECT]",
		Short: "Show the health, pods, Events and live YAML of an add-on's objects",
		Long: `Lists an add-on's objects with their current health, unhealthy ones first. With KIND/OBJECT, shows
that object's containers and Events, or with -o yaml its live YAML. Secrets are masked.`,
		Example: `  fairlead addon objects longhorn
  fairlead addon objects longhorn deployment/longhorn-ui
  fairlead addon objects longhorn configmap/longhorn-default-setting -o yaml`,
		Args: cli.Needs(2, "name the add-on: fairlead addon objects NAME [KIND/OBJECT]"+listHint),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 1 && o == yamlOutput {
				return errors.New("-o yaml requires one object: fairlead addon objects NAME KIND/OBJECT")
			}
			return o.Check(cli.Text, cli.JSON, yamlOutput)
		},
	}
	o.AddFlag(cmd.Flags(), cli.Text, cli.JSON, yamlOutput)
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "`namespace` of the objects, if the add-on uses several")
	return c.withAPI(cmd, func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			all, err := api.AddonObjects(ctx, args[0])
			if err != nil {
				return err
			}
			return printObjects(cmd.OutOrStdout(), o, slices.DeleteFunc(all, func(h client.ObjectHealth) bool { return namespace != "" && h.Namespace != namespace }))
		}
		kind, name, _ := strings.Cut(args[1], "/")
		if kind == "" || name == "" {
			return fmt.Errorf("%q must be KIND/OBJECT, such as deployment/web", args[1])
		}
		live, err := api.AddonObject(ctx, args[0], client.Object{Kind: kind, Namespace: namespace, Name: name})
		if err != nil {
			return err
		}
		return printObject(cmd.OutOrStdout(), o, live)
	})
}

func printObjects(w io.Writer, o cli.Output, all []client.ObjectHealth) error {
	if o == cli.JSON {
		return cli.PrintJSON(w, map[string][]client.ObjectHealth{"objects": all})
	}
	t := cli.NewTable(w, "OBJECT", "NAMESPACE", "HEALTH", "MESSAGE")
	for _, h := range all {
		t.Row(text.Printable(strings.ToLower(h.Kind)+"/"+h.Name), h.Namespace, h.Health, oneLine(h.Message))

		for _, pod := range h.FailingPods() {
			t.Row(text.Printable("  pod/"+pod.Name), pod.Namespace, pod.Health, oneLine(pod.Message))
		}
	}
	return t.Flush()
}

func printObject(w io.Writer, o cli.Output, live client.LiveObject) error {
	summary := text.Printable(fmt.Sprintf("%s %s is %s", live.Kind, live.Name, text.Joined(live.Health, live.Message)))
	switch {
	case o == cli.JSON:
		return cli.PrintJSON(w, live)
	case o == yamlOutput && live.YAML == "":
		return errors.New(summary)
	case o == yamlOutput:
		_, err := io.WriteString(w, live.YAML) // YAML escapes control characters
		return err
	}
	_, err := fmt.Fprintln(w, summary)
	return errors.Join(err, printPods(w, live), printEvents(w, live.Events))
}

func printPods(w io.Writer, live client.LiveObject) error {
	if len(live.Pods) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\nPods (%d of %d):\n", len(live.Pods), live.PodsTotal)
	t := cli.NewTable(w, "POD", "CONTAINER", "STATE", "READY", "RESTARTS", "MESSAGE")
	for _, p := range live.Pods {
		for _, c := range p.Containers {
			t.Row(p.Name, c.Name, cell(c.State), strconv.FormatBool(c.Ready), strconv.Itoa(c.Restarts), oneLine(cmp.Or(c.Message, p.Message)))
		}
	}
	return errors.Join(err, t.Flush())
}

func printEvents(w io.Writer, events []client.Event) error {
	if len(events) == 0 {
		return nil
	}
	_, err := fmt.Fprintln(w, "\nEvents:")
	t := cli.NewTable(w, "WHEN", "TYPE", "REASON", "OBJECT", "COUNT", "MESSAGE")
	for _, e := range events {
		t.Row(formatTime(e.Time), cell(e.Type), cell(e.Reason), cell(strings.ToLower(e.Kind)+"/"+e.Name), strconv.Itoa(e.Count), oneLine(e.Message))
	}
	return errors.Join(err, t.Flush())
}

// oneLine formats text for a table's last column. Unlike cell, it does not truncate.
func oneLine(s string) string { return text.Printable(strings.Join(strings.Fields(s), " ")) }
