package importer

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
)

const (
	flagOut          = "out"
	flagChartRepo    = "chart-repo"
	flagPrintSecrets = "print-secrets"
)

type options struct {
	files, names                     []string
	out, kubeconfig, systemNamespace string
	// chartRepos maps a release or chart name to its repository. The key "" is the default.
	chartRepos   map[string]string
	printSecrets bool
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

Apps are read from the cluster, or with -f from a checkout, without the network. Names limit the
import to those apps and the apps that they deploy. The output has one line per app, followed by
the commands that hand the apps over to Fairlead.

The import changes nothing in the cluster, overwrites no file, and keeps secret values out of the
definitions. It fails only if no app can be imported.`,
		Example: `  fairlead addon import -f . --out addons
  fairlead addon import --out addons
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
	f.StringArrayVarP(&o.files, "filename", "f", nil, "checkout, folder or manifest `path` to read instead of the cluster, or - for standard input; repeatable")
	f.StringVar(&o.out, flagOut, "", "`directory` to write the definitions to")
	f.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, then ~/.kube/config)")
	f.StringArrayVar(&chartRepos, flagChartRepo, nil,
		"where the chart of a Helm release is from, as `[NAME=]URL`, where NAME is a chart or a release and URL may be a chart's directory; "+
			"repeatable (default: the repositories of helm repo list)")
	f.StringVar(&o.systemNamespace, "system-namespace", "fairlead-system", "`namespace` that Fairlead runs in, for copies of credentials")
	f.BoolVar(&o.printSecrets, flagPrintSecrets, false, "write no file; print the Secrets with the values that the definitions leave out, for kubectl apply")
	f.BoolVar(&verify, "verify", false, "write nothing; report for each app whether Argo CD, Flux or Helm can still sync or delete it, and fail if so")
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
	if o.kubeconfig != "" {
		o.arguments = append(o.arguments, "--kubeconfig", o.kubeconfig)
	}
	o.arguments = append(o.arguments, names...)
}
