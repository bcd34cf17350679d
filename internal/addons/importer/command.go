package importer

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/cmd/contexts"
)

const (
	flagOut          = "out"
	flagChartRepo    = "chart-repo"
	flagPrintSecrets = "print-secrets"
	flagCheckout     = "checkout"
	flagRootValues   = "root-values"
	flagClusters     = "clusters"
	flagPlugin       = "kustomize-plugin"
	flagLenient      = "allow-undefined-variables"
	flagAcceptLoss   = "accept-lost-protection"
)

type options struct {
	flags                            *pflag.FlagSet
	files, names                     []string
	out, kubeconfig, systemNamespace string
	// chartRepos maps a release or chart name to its repository. The key "" is the default.
	chartRepos                                      map[string]string
	printSecrets, lenient, acceptLoss               bool
	checkoutDirs, rootValuesFiles, kustomizePlugins []string
	clustersFile                                    string
	// arguments holds the flags and names for printing a command that repeats this import. It omits -f, so that
	// the repeated import reads from the cluster.
	arguments []string
}

// Command returns `fairlead addon import`.
func Command() *cobra.Command {
	var o options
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
			o.parse(names, chartRepos)
			if verify {
				return o.verify(cmd.Context(), cmd.OutOrStdout())
			}
			if o.out == "" {
				return errors.New("pass --" + flagOut + " with the directory for the definitions")
			}
			return o.run(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	o.flags = f
	contexts.AddFlag(f)
	f.StringArrayVarP(&o.files, "filename", "f", nil, "`path` to read instead of the cluster: the output of kubectl get, a checkout, a folder or manifest in one, or - for standard input; repeatable")
	f.StringArrayVar(&o.checkoutDirs, flagCheckout, nil, "`directory` with a checkout of a repository that the apps read, to check them against its files; repeatable")
	f.StringArrayVar(&o.rootValuesFiles, flagRootValues, nil,
		"values for a chart that renders the top-level apps, as `[CHART=]FILE`, where CHART is its directory (default: that of FILE); repeatable")
	f.StringVar(&o.clustersFile, flagClusters, "", "`file` with Argo CD's cluster Secrets, for the clusters generator of ApplicationSets")
	f.StringArrayVar(&o.kustomizePlugins, flagPlugin, nil, "`name` of an Argo CD plugin that only runs kustomize build, or '' for a plugin without a name; repeatable")
	f.BoolVar(&o.lenient, flagLenient, false, "make an undefined Flux variable empty, as Flux before 2.9 does, instead of an error")
	f.BoolVar(&o.acceptLoss, flagAcceptLoss, false, "import the apps that would lose a signature check, the limits of an AppProject or Flux's default ServiceAccount")
	f.StringVar(&o.out, flagOut, "", "`directory` to write the definitions to")
	f.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, then ~/.kube/config)")
	f.StringArrayVar(&chartRepos, flagChartRepo, nil,
		"where the chart of a Helm release is from, as `[NAME=]URL`, where NAME is a chart or a release and URL may be a chart's directory; "+
			"repeatable (default: the repositories of helm repo list)")
	f.StringVar(&o.systemNamespace, "system-namespace", "fairlead-system", "`namespace` that Fairlead runs in, for copies of credentials")
	f.BoolVar(&o.printSecrets, flagPrintSecrets, false, "write no file; print the Secrets with the values that the definitions leave out, for kubectl apply")
	f.BoolVar(&verify, "verify", false, "write nothing; report for each app whether Argo CD, Flux or Helm can still sync or delete it, and fail if so, or if an adopted object was deleted or recreated")
	return cmd
}

func (o *options) parse(names, chartRepos []string) {
	o.names, o.chartRepos, o.arguments = names, map[string]string{}, []string{"--" + flagOut, o.out}
	for _, entry := range chartRepos {
		name, url, named := strings.Cut(entry, "=")
		if !named || strings.Contains(name, "://") {
			name, url = "", entry
		}
		o.chartRepos[name] = url
		o.arguments = append(o.arguments, "--"+flagChartRepo, entry)
	}

	o.arguments = append(o.arguments, o.clusterFlags()...)
	for _, name := range o.kustomizePlugins {
		o.arguments = append(o.arguments, "--"+flagPlugin+"="+name)
	}
	if o.clustersFile != "" {
		o.arguments = append(o.arguments, "--"+flagClusters, o.clustersFile)
	}
	if o.lenient {
		o.arguments = append(o.arguments, "--"+flagLenient)
	}

	if o.acceptLoss {
		o.arguments = append(o.arguments, "--"+flagAcceptLoss)
	}
	o.arguments = append(o.arguments, names...)
}
