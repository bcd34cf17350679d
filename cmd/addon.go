package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/cmd/addoncli"
	"example.com/fairlead/cmd/addonimport"
	"example.com/fairlead/cmd/app"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/render"
)

const (
	flagFilename    = "filename"
	flagRepo        = "repo"
	flagCacheDir    = app.FlagCacheDir
	flagChart       = "chart"
	flagRelease     = "release"
	flagNamespace   = "namespace"
	flagValues      = "values"
	flagKubeVersion = "kube-version"
	flagAPIVersions = "api-versions"
	flagWithHooks   = "with-hooks"

	flagCluster      = "cluster"
	flagClustersFile = "clusters-file"
	clustersFileHelp = "`path` of the clusters file in the repository (default: clusters.yaml)"
)

func addonCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "addon",
		Short: "Inspect, sync and manage add-ons",
		Long:  `Manage cluster add-ons, which are installed from a Helm chart or a git folder.`,
		Example: `  fairlead addon list
  fairlead addon diff longhorn
  fairlead addon sync longhorn --wait
  fairlead addon rollback longhorn`,
	}

	importing := addonimport.Command()
	isolate.AddFlags(importing.PersistentFlags())
	cmd.AddCommand(renderCommand(), checkCommand(), importing)
	cmd.AddCommand(addoncli.Commands()...)
	return cmd
}

// renderOptions holds the flags of `fairlead addon render`, which renders a definition or a chart.
type renderOptions struct {
	file, repo, cacheDir      string
	cluster, clustersFile     string
	chart, release, namespace string
	values                    []string
	kubeVersion, helmVersion  string
	apiVersions               []string
	withHooks, skipSchema     bool
	sources                   sourceFlags
}

func renderCommand() *cobra.Command {
	var r renderOptions
	cmd := &cobra.Command{
		Use:   "render -f FILE | --" + flagChart + " DIR|TGZ --" + flagRelease + " NAME",
		Short: "Render an add-on definition or a chart locally",
		Long: `Render an add-on definition or a Helm chart locally. No cluster is needed.

With --chart, the output equals "helm template NAME CHART --include-crds --no-hooks" of
Helm 3.22. Dependencies must be in the chart's charts folder.

With -f, the definition's chart is downloaded and rendered with its release name,
namespace, values and patches. Integers of a million or more stay exact where Helm
would print 1e+06, unless that would change anything else.

A git folder is read from the working copy that contains the definition, or from --repo,
including uncommitted changes.

Secrets and ConfigMaps in the cluster are skipped with a warning.`,
		Example: `  fairlead addon render -f addons/longhorn.yaml --kube-version v1.36.1
  fairlead addon render -f addons/umami.yaml --repo ../apps
  fairlead addon render -f addons/ingress.yaml --cluster prod-eu
  fairlead addon render --chart ./longhorn --release longhorn --namespace longhorn-system
  fairlead addon render --chart longhorn-1.10.2.tgz --release longhorn --values site.yaml --values secret.yaml
  fairlead addon render --chart ./longhorn --release longhorn --api-versions monitoring.coreos.com/v1 --with-hooks`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := r.check(cmd.Flags()); err != nil {
				return err
			}
			if r.file != "" {
				return r.runDefinition(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			return r.runChart(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	r.addFlags(cmd.Flags())
	return cmd
}

func (r *renderOptions) addFlags(f *pflag.FlagSet) {
	f.StringVarP(&r.file, flagFilename, "f", "", "`file` that defines an add-on")
	f.StringVar(&r.repo, flagRepo, "", "`directory` of the git repository to read the folder from (default: git.repo, or the definition's own repository)")
	f.StringVar(&r.cacheDir, flagCacheDir, "", "cache `directory` for downloaded charts (default: fairlead/charts in your cache directory)")
	f.StringVar(&r.cluster, flagCluster, "", "`name` of the cluster to render for, if the definition has the field clusters")
	f.StringVar(&r.clustersFile, flagClustersFile, "", clustersFileHelp)
	f.StringVar(&r.chart, flagChart, "", "`path` of the chart: a directory or a .tgz")
	f.StringVar(&r.release, flagRelease, "", "`name` of the release")
	f.StringVarP(&r.namespace, flagNamespace, "n", "default", "`namespace` of the release")
	f.StringArrayVar(&r.values, flagValues, nil, "values `file`; repeatable, later files take precedence")
	f.StringVar(&r.kubeVersion, flagKubeVersion, "", "Kubernetes `version` for .Capabilities.KubeVersion (default: Helm's)")
	f.StringSliceVar(&r.apiVersions, flagAPIVersions, nil, "additional `APIs` for .Capabilities.APIVersions, such as example.com/v1 or example.com/v1/Widget")
	f.StringVar(&r.helmVersion, "helm-version", "", "`version` for .Capabilities.HelmVersion (default: the definition's helmVersion, or that of the Helm 3 engine)")
	f.BoolVar(&r.skipSchema, "skip-schema-validation", false, "do not validate values against the chart's values.schema.json")
	f.BoolVar(&r.withHooks, flagWithHooks, false, "print the hooks too, after the objects")
	r.sources.addFlags(f)
}

// check rejects missing flags, and flags that do not apply to the chosen kind of input.
func (r *renderOptions) check(f *pflag.FlagSet) error {
	if r.file != "" {
		for _, name := range []string{flagChart, flagRelease, flagNamespace, flagValues} {
			if f.Changed(name) {
				return fmt.Errorf("--%s cannot be combined with -f; set it in %s", name, r.file)
			}
		}
		return nil
	}

	for _, name := range []string{flagRepo, flagCacheDir, flagCluster, flagClustersFile} {
		if f.Changed(name) {
			return fmt.Errorf("--%s requires -f", name)
		}
	}
	if r.chart == "" {
		return fmt.Errorf("pass -f with an add-on definition, or --%s with a chart directory or .tgz", flagChart)
	}
	if r.release == "" {
		return fmt.Errorf("pass --%s with the release name", flagRelease)
	}
	return nil
}

func (r *renderOptions) runChart(ctx context.Context, out, errs io.Writer) error {
	renderer := render.IsolatedRenderer{WithText: true}

	// The child loads a directory, because Helm parses the files as it reads them. An archive may come from a pipe.
	archive, err := os.ReadFile(r.chart)
	if errors.Is(err, syscall.EISDIR) {
		renderer.Dir = r.chart
	} else if err != nil {
		return fmt.Errorf("--%s: %w", flagChart, err)
	}

	req, err := r.request(ctx, errs)
	if err != nil {
		return err
	}

	// Like Helm, show the warnings unmasked, and print the text even if it has an invalid object.
	result, err := renderer.Render(isolate.ShowWarnings(ctx, strings.Clone), archive, req)
	if result.Text == nil {
		return fmt.Errorf("%s: %w", r.chart, err)
	}

	_, err = io.WriteString(out, result.Printed(r.withHooks))

	return err
}

func (r *renderOptions) request(ctx context.Context, errs io.Writer) (render.Request, error) {
	caps, err := render.Offline(r.kubeVersion, r.apiVersions)
	if err != nil {
		return render.Request{}, fmt.Errorf("--%s: %w", flagKubeVersion, err)
	}
	req := render.Request{Release: r.release, Namespace: r.namespace, Capabilities: caps, SkipSchemaValidation: r.skipSchema, HelmVersion: r.helmVersion}

	var files []render.NamedText

	for _, file := range r.values {
		text, err := os.ReadFile(file) // #nosec G304 -- named on the command line
		if err != nil {
			return render.Request{}, fmt.Errorf("--%s: %w", flagValues, err)
		}

		files = append(files, render.NamedText{Name: file, Text: text})
	}

	if err := render.TryTogether(ctx, files...); err != nil {
		return render.Request{}, fmt.Errorf("--%s: %w", flagValues, err)
	}

	for _, file := range files {
		documents, ignored := render.ValuesDocuments(file.Text, render.IsHelm4(r.helmVersion))
		for _, document := range documents {
			values, err := render.HelmValues(document)
			if err != nil {
				return render.Request{}, fmt.Errorf("--%s: %s: %w", flagValues, file.Name, err)
			}
			req.Values = render.Merge(req.Values, values)
		}
		if ignored {
			_, _ = fmt.Fprintf(errs, "warning: "+render.IgnoredDocumentsFormat+"\n", file.Name)
		}
	}
	return req, nil
}
