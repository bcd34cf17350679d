package addoncli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/text"
)

const flagThisCluster = "this-cluster"

func (c commands) catalog() *cobra.Command {
	o := cli.Text
	cmd := &cobra.Command{Use: "catalog", Short: "List the add-ons that can be installed", Args: cobra.NoArgs}
	return c.withOutput(cmd, &o, func(ctx context.Context, api *client.Client, cmd *cobra.Command, _ []string) error {
		entries, err := api.Catalog(ctx)
		if err != nil {
			return err
		}
		if o == cli.JSON {
			return cli.PrintJSON(cmd.OutOrStdout(), map[string][]client.CatalogEntry{"entries": entries})
		}
		t := cli.NewTable(cmd.OutOrStdout(), "ID", "CATEGORY", "VERSION", "FIELDS")
		for _, e := range entries {
			var keys []string
			for _, f := range e.Fields {
				keys = append(keys, f.Key)
			}
			t.Row(e.ID, cell(e.Category), cell(e.Helm.Version), text.Printable(strings.Join(keys, ", ")))
		}
		return t.Flush()
	})
}

// installOptions holds the flags of `install`.
type installOptions struct {
	commands

	put          client.AddonPut
	form         client.CatalogInstall
	file, values string
	set          []string
	manualSync   bool

	yes bool
}

func (c commands) install() *cobra.Command {
	in := installOptions{commands: c}
	cmd := &cobra.Command{
		Use:   "install NAME",
		Short: "Commit a new add-on, from the catalog or a definition file",
		Long: `If the GitSync has the field cluster, a definition without the field clusters may reach every cluster
of the clusters file. On a terminal, the command names them, and asks whether to install in this cluster
only or in all. --this-cluster and --all-clusters answer that question. Without a terminal, or with
--yes, one of them is required if the clusters file has other clusters.`,
		Example: `  fairlead addon install longhorn --set persistence.defaultClassReplicaCount=2
  fairlead addon install status --catalog uptime-kuma --values values.yaml --dry-run
  fairlead addon install umami --catalog custom-git --path umami
  fairlead addon install longhorn --this-cluster
  fairlead addon install umami -f umami.yaml`,
		Args: cli.Needs(1, "name the add-on: fairlead addon install NAME; see fairlead addon catalog"),
	}
	f := cmd.Flags()
	f.StringVarP(&in.file, "filename", "f", "", "definition `file` to commit as it is, or - for standard input")
	f.StringVar(&in.put.GitSync, "git-sync", "", "`name` of the GitSync to commit to, if there are several")
	f.BoolVar(&in.put.DryRun, "dry-run", false, "validate and print the definition without committing")
	f.StringVar(&in.form.ID, "catalog", "", "catalog entry `id` (default: NAME)")
	f.StringVarP(&in.form.Namespace, "namespace", "n", "", "target `namespace` (default: the entry's, or NAME)")
	f.StringArrayVar(&in.set, "set", nil, "`key=value` for a field of the entry; repeatable")
	f.StringVar(&in.values, "values", "", "YAML `file` of chart values, merged over the fields")
	f.StringVar(&in.form.Helm.Repo, "repo", "", "chart repository `URL`")
	f.StringVar(&in.form.Helm.Chart, "chart", "", "chart `name`")
	f.StringVar(&in.form.Helm.Version, "version", "", "chart `version` or range")
	f.StringVar(&in.form.Git.Path, "path", "", "`folder` in the GitSync's repository, for custom-git")
	f.BoolVar(&in.manualSync, "manual-sync", false, "require approval of every change (default: the entry's setting)")
	f.BoolVar(&in.form.Adopt, "adopt", false, "take over objects that already exist")
	f.BoolVar(&in.form.Prune, "prune", false, "delete objects that are no longer rendered")
	f.BoolVar(&in.put.ThisCluster, flagThisCluster, false, "install it in this cluster only, by adding the field clusters to the definition")
	f.BoolVar(&in.put.AllClusters, flagAllClusters, false, "do not limit the definition to this cluster")
	f.BoolVarP(&in.yes, flagYes, "y", false, "ask no question, as in a script; implies neither --"+flagThisCluster+" nor --"+flagAllClusters)
	cmd.MarkFlagsMutuallyExclusive(flagThisCluster, flagAllClusters)

	for _, name := range []string{"catalog", "namespace", "set", "values", "repo", "chart", "version", "path", "manual-sync", "adopt", "prune"} {
		cmd.MarkFlagsMutuallyExclusive("filename", name)
	}
	return c.withAPI(cmd, in.run)
}

func (in *installOptions) run(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) (err error) {
	if in.file != "" {
		in.put.YAML, err = readInput(cmd, in.file)
	} else {
		in.put.Catalog, err = &in.form, in.fillForm(cmd, args[0])
	}
	if err != nil {
		return err
	}

	out := in.commitPrinter(cmd)
	if !in.put.DryRun {
		if err := in.chooseClusters(ctx, api, out, args[0]); err != nil {
			return err
		}
	}

	done, err := api.PutAddon(ctx, args[0], in.put)
	if err == nil && in.put.DryRun {
		out.announce(done.KnownReach(), "the change")
		_, err = io.WriteString(cmd.OutOrStdout(), done.YAML)

		return err
	}

	return out.result(done, err)
}

// chooseClusters names the clusters of the install on a terminal. If neither a flag nor the definition has chosen them, it
// asks, and updates in. Where it cannot ask, the API refuses the install.
func (in *installOptions) chooseClusters(ctx context.Context, api *client.Client, out *commitPrinter, name string) error {
	trial, err := out.announcePut(ctx, api, name, in.put)
	others := trial.PossibleReach.Others()

	if canAsk := out.attended && !in.yes; err != nil || in.put.AllClusters || !canAsk || len(others) == 0 {
		return err
	}

	question := fmt.Sprintf("Install it in this cluster only (%s), or in all (also %s)? [this/all]", trial.PossibleReach.Here, strings.Join(others, ", "))

	answer, err := cli.Answer(out.cmd, text.Printable(question))
	if err == nil && answer != "this" && answer != "all" {
		return fmt.Errorf("canceled; answer this or all, or pass --%s or --%s", flagThisCluster, flagAllClusters)
	}

	in.put.ThisCluster = answer == "this"
	in.put.AllClusters = answer == "all"

	return err
}

func (in *installOptions) fillForm(cmd *cobra.Command, name string) (err error) {
	if in.form.ID == "" {
		in.form.ID = name
	}
	if cmd.Flags().Changed("manual-sync") {
		in.form.ManualSync = &in.manualSync
	}
	in.form.Fields = map[string]string{}
	for _, pair := range in.set {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return fmt.Errorf("--set %q: expected key=value", pair)
		}
		in.form.Fields[key] = value
	}
	if in.values != "" {
		in.form.ValuesYAML, err = readInput(cmd, in.values)
	}
	return err
}

// readInput reads a file, or standard input for "-". It accepts UTF-8, and UTF-16 with a byte order mark, which
// PowerShell writes. Other text is rejected, because encoding it as JSON would silently corrupt it.
func readInput(cmd *cobra.Command, file string) (string, error) {
	read := os.ReadFile
	if file == "-" {
		read = func(string) ([]byte, error) { return io.ReadAll(cmd.InOrStdin()) }
	}
	data, err := read(file)
	if err != nil {
		return "", err
	}
	if data, _, err = transform.Bytes(unicode.BOMOverride(encoding.UTF8Validator), data); err != nil {
		return "", fmt.Errorf("read %s: %w; save the file as UTF-8", file, err)
	}
	return string(data), nil
}
