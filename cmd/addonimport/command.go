// Package addonimport implements `fairlead addon import`. internal/addons/importer does the conversion.
package addonimport

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/client-go/tools/clientcmd"

	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/addons/importer"
)

// Command returns `fairlead addon import`.
func Command() *cobra.Command {
	var o importer.Options
	var kubeconfig string
	var chartRepos []string
	var verify bool
	cmd := &cobra.Command{
		Use:   "import [[NAMESPACE/]NAME...] --out DIR [-f PATH]",
		Short: "Write definitions for the apps of Argo CD, Flux and Helm",
		Long: `Convert Argo CD Applications, Flux Kustomizations and HelmReleases, and Helm releases into
add-on definitions that adopt the running objects.

Apps are read from the cluster, or with -f from the saved output of kubectl get. The output has one
line per app, followed by the commands that hand the apps over to Fairlead. Names limit the import
to those apps and the apps that they deploy.

With -f and only checkouts, the import is a preview, which uses no network and prints no commands.

The import changes nothing in the cluster, overwrites no file, and keeps secret values out of the
definitions. It fails only if no app can be imported.`,
		Example: `  fairlead addon import --checkout . --out addons
  fairlead addon import -f cluster.yaml --checkout . --out addons
  fairlead addon import -f . --out preview --root-values charts/root/values-prod.yaml --clusters clusters.yaml
  fairlead addon import monitoring/grafana --out addons --chart-repo grafana=https://grafana.github.io/helm-charts
  fairlead addon import --verify --out addons`,
		RunE: func(cmd *cobra.Command, names []string) error {
			o.ClusterFlags = clusterFlags(cmd.Flags(), kubeconfig)
			o.Kubeconfig = func() (clientcmd.ClientConfig, error) { return contexts.Kubeconfig(cmd.Flags(), kubeconfig) }
			o.Select(names, chartRepos)

			if verify {
				return o.Verify(cmd.Context(), cmd.OutOrStdout())
			}

			if o.Out == "" {
				return errors.New("pass --" + importer.FlagOut + " with the directory for the definitions")
			}

			return o.Run(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	contexts.AddFlag(f)
	f.StringArrayVarP(&o.Files, "filename", "f", nil, "`path` to read instead of the cluster: the output of kubectl get, a checkout, a folder or manifest in one, or - for standard input; repeatable")
	f.StringArrayVar(&o.CheckoutDirs, importer.FlagCheckout, nil, "`directory` with a checkout of a repository that the apps read, to check them against its files; repeatable")
	f.StringArrayVar(&o.RootValuesFiles, importer.FlagRootValues, nil,
		"values for a chart that renders the top-level apps, as `[CHART=]FILE`, where CHART is its directory (default: that of FILE); repeatable")
	f.StringVar(&o.ClustersFile, importer.FlagClusters, "", "`file` with Argo CD's cluster Secrets, for the clusters generator of ApplicationSets")
	f.StringArrayVar(&o.KustomizePlugins, importer.FlagPlugin, nil, "`name` of an Argo CD plugin that only runs kustomize build, or '' for a plugin without a name; repeatable")
	f.BoolVar(&o.Lenient, importer.FlagLenient, false, "make an undefined Flux variable empty, as Flux before 2.9 does, instead of an error")
	f.BoolVar(&o.AcceptLoss, importer.FlagAcceptLoss, false, "import the apps that would lose a signature check, the limits of an AppProject, a RollingSync or Flux's default ServiceAccount")
	f.StringVar(&o.Out, importer.FlagOut, "", "`directory` to write the definitions to")
	f.StringVar(&kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, then ~/.kube/config)")
	f.StringArrayVar(&chartRepos, importer.FlagChartRepo, nil,
		"where the chart of a Helm release is from, as `[NAME=]URL`, where NAME is a chart or a release and URL may be a chart's directory; "+
			"repeatable (default: the repositories of helm repo list)")
	f.StringVar(&o.SystemNamespace, "system-namespace", "fairlead-system", "`namespace` that Fairlead runs in, for copies of credentials")
	f.BoolVar(&o.PrintSecrets, importer.FlagPrintSecrets, false, "write no file; print the Secrets with the values that the definitions leave out, for kubectl apply")
	f.BoolVar(&verify, "verify", false, "write nothing; report for each app whether Argo CD, Flux or Helm can still sync or delete it, and fail if so, or if an adopted object was deleted or recreated")

	return cmd
}

// clusterFlags returns the flags that point a printed kubectl or fairlead command at the import's cluster.
func clusterFlags(set *pflag.FlagSet, kubeconfig string) (flags []string) {
	if kubeconfig != "" {
		flags = append(flags, "--kubeconfig", kubeconfig)
	}

	if name := contexts.Named(set); name != "" {
		flags = append(flags, "--"+contexts.Flag, name)
	}

	return flags
}
