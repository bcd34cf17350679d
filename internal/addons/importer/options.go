package importer

import (
	"strings"

	"k8s.io/client-go/tools/clientcmd"
)

// The flags that messages and printed commands name.
const (
	FlagOut          = "out"
	FlagChartRepo    = "chart-repo"
	FlagPrintSecrets = "print-secrets"
	FlagCheckout     = "checkout"
	FlagRootValues   = "root-values"
	FlagClusters     = "clusters"
	FlagPlugin       = "kustomize-plugin"
	FlagLenient      = "allow-undefined-variables"
	FlagAcceptLoss   = "accept-lost-protection"
)

// Options are the settings of an import. Each exported field but the last two is a flag of the command.
type Options struct {
	Files, CheckoutDirs, RootValuesFiles, KustomizePlugins []string
	Out, SystemNamespace, ClustersFile                     string
	PrintSecrets, Lenient, AcceptLoss                      bool
	// Kubeconfig loads the configuration of the cluster. An import from files does not call it.
	Kubeconfig func() (clientcmd.ClientConfig, error)
	// ClusterFlags point a printed kubectl or fairlead command at that cluster.
	ClusterFlags []string

	names []string
	// chartRepos maps a release or chart name to its repository. The key "" is the default.
	chartRepos map[string]string
	// arguments holds the flags and names for printing a command that repeats this import. It omits -f, so that
	// the repeated import reads from the cluster.
	arguments []string
}

// Select sets the apps to import, and the repositories of their charts as [NAME=]URL. Call it after setting the fields.
func (o *Options) Select(names, chartRepos []string) {
	o.names = names
	o.chartRepos = map[string]string{}
	o.arguments = []string{"--" + FlagOut, o.Out}

	for _, entry := range chartRepos {
		name, url, named := strings.Cut(entry, "=")
		if !named || strings.Contains(name, "://") {
			name = ""
			url = entry
		}
		o.chartRepos[name] = url
		o.arguments = append(o.arguments, "--"+FlagChartRepo, entry)
	}

	o.arguments = append(o.arguments, o.ClusterFlags...)
	for _, name := range o.KustomizePlugins {
		o.arguments = append(o.arguments, "--"+FlagPlugin+"="+name)
	}

	if o.ClustersFile != "" {
		o.arguments = append(o.arguments, "--"+FlagClusters, o.ClustersFile)
	}

	if o.Lenient {
		o.arguments = append(o.arguments, "--"+FlagLenient)
	}

	if o.AcceptLoss {
		o.arguments = append(o.arguments, "--"+FlagAcceptLoss)
	}
	o.arguments = append(o.arguments, names...)
}
