// Package poolcli implements `fairlead pool`.
package poolcli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/api/cli"
	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/pkg/localserver"
	"example.com/fairlead/internal/proxies/poolimport"
	"example.com/fairlead/internal/proxies/probeplan"
	"example.com/fairlead/internal/proxies/proxylist"
)

type importer struct {
	poolimport.Import

	kubeconfig string
	dryRun     bool
	timeout    time.Duration

	cluster client.Client
	out     io.Writer
	warn    func(...any)
}

// Command returns the pool command.
func Command() *cobra.Command {
	pool := &cobra.Command{Use: "pool", Short: "Create, import, change and delete proxy pools"}
	pool.AddCommand(importCommand(), createCommand(), listCommand(), setCommand(), scaleCommand(), deleteCommand())
	return pool
}

func importCommand() *cobra.Command {
	i := importer{Import: poolimport.Import{RotatingRemedy: "pass --rotating"}}
	connection := &cli.Connection{Patience: apiRetry}
	var rotating bool
	cmd := &cobra.Command{
		Use:   "import NAME FILE",
		Short: "Create or update a ProxyPool from a list of proxies",
		Long: `Stores the list in a Secret, creates or updates the ProxyPool, and waits until every
proxy has been probed. Importing again replaces the list: proxies that it no longer
contains are drained and removed. The command first prints how many those are.

FILE, or - for standard input, has one proxy per line (host:port,
host:port:user:password, user:password@host:port or a URL), or is a CSV or JSON
file. Invalid lines are reported and skipped.

With --api-url or --token-file, or with $FAIRLEAD_API_URL and no kubeconfig, the
command imports through the HTTP API.`,
		Example: `  fairlead pool import vendor proxies.txt --dry-run
  fairlead pool import vendor proxies.csv --attribute kind=residential --max-leases 50`,
		Args: cli.Needs(2, "missing pool name", "missing list file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			data, err := readList(args[1], cmd.InOrStdin())
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("rotating") {
				i.Rotating = &rotating
			}
			i.Name = args[0]
			i.out = cmd.OutOrStdout()
			i.warn = cmd.PrintErrln
			list, err := i.parse(data)
			if err != nil {
				return err
			}
			if !i.usesAPI(cmd) {
				return i.importThroughKubernetes(cmd.Context(), data, list)
			}
			return connection.Runs(func(ctx context.Context, api *apiclient.Client, _ *cobra.Command, _ []string) error {
				return i.importThroughAPI(ctx, api, data)
			})(cmd, args)
		},
	}
	f := cmd.Flags()
	connection.AddFlags(f)
	f.StringVar(&i.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, that of a running fairlead server, or ~/.kube/config)")
	f.StringVarP(&i.Namespace, "namespace", "n", "", "`namespace` of the pool (default: the kubeconfig context's)")
	f.StringVar(&i.Scheme, "scheme", "", "`scheme` of entries that state none: http (default), https or socks5")
	f.StringVar(&i.Format, "format", "", "`fields` of each entry in order, such as user:password:host:port or host,port,user,password,country (default auto)")
	f.StringVar(&i.ProbeURL, "probe-url", "", "`URL` to probe through the proxies (default: the worker's --default-probe-url)")
	f.StringToStringVar(&i.Attributes, "attribute", nil, "`key=value` attribute for every proxy; repeatable")
	f.Int32Var(&i.MaxLeases, "max-leases", 0, "`number` of concurrent leases per proxy; set it if the vendor limits connections (default 100)")
	f.BoolVar(&rotating, "rotating", false, "each connection gets a different exit address; credentials may contain {session} and {country} (default: detected for a new pool)")
	f.BoolVar(&i.dryRun, "dry-run", false, "only parse the list, and compare it with the pool if the cluster is reachable")
	f.DurationVar(&i.timeout, "timeout", 10*time.Minute, "`time` to wait for the proxies; 0 does not wait")
	cmd.MarkFlagsMutuallyExclusive("kubeconfig", "api-url")
	return cmd
}

func readList(path string, stdin io.Reader) ([]byte, error) {
	if path == "-" {
		return proxylist.Read(stdin)
	}
	f, err := os.Open(path) // #nosec G304 -- named on the command line
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return proxylist.Read(f)
}

// parse checks the arguments, and reads and describes the list.
func (i *importer) parse(data []byte) (*proxylist.List, error) {
	if err := i.checkArguments(); err != nil {
		return nil, err
	}
	list, err := i.Read(data)
	if err == nil {
		i.describe(list)
	}
	return list, err
}

func (i *importer) importThroughKubernetes(ctx context.Context, data []byte, list *proxylist.List) error {
	err := i.connect()
	if err != nil && !i.dryRun {
		return fmt.Errorf("connect to Kubernetes (--kubeconfig), or pass --api-url: %w", err)
	}
	if err == nil {
		err = i.describeChange(ctx, data)
	}
	if err != nil { // a dry run needs no cluster, and an import needs no right to list Proxies
		i.warn("Warning: cannot compare the list with the pool:", err)
	}
	if i.dryRun {
		return i.CheckRotating(i.Rotating != nil && *i.Rotating)
	}
	stored, err := i.Store(ctx, i.cluster, false)
	if err != nil {
		return err
	}
	i.printf("ProxyPool %s/%s reads the list from Secret %s", i.Namespace, i.Name, stored.Secret)
	i.printf("%s", howToCrawl(i.Namespace, i.Name))
	i.printf("%s", probeplan.Describe(stored.Pool, len(list.Entries)))

	return i.finish(ctx, stored.Created, i.readinessOf(stored.Revision), func() error {
		_, err := i.Store(ctx, i.cluster, false)

		return err
	})
}

// describeChange prints how many members the list adds and removes.
func (i *importer) describeChange(ctx context.Context, data []byte) error {
	pool := &crawl.ProxyPool{}
	err := i.cluster.Get(ctx, client.ObjectKey{Namespace: i.Namespace, Name: i.Name}, pool)
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	scheme := i.Scheme
	if pool.Spec.List != nil {
		scheme = cmp.Or(scheme, string(pool.Spec.List.Scheme))
	}
	if warning := poolimport.OwnerWarning(pool); warning != "" {
		i.warn("Warning:", warning)
	}
	list, err := proxylist.ParseFormat(data, scheme, i.Format)
	if err != nil {
		return err
	}
	var proxies metav1.PartialObjectMetadataList
	proxies.SetGroupVersionKind(crawl.GroupVersion.WithKind("ProxyList"))
	if err := i.cluster.List(ctx, &proxies, client.InNamespace(i.Namespace), client.MatchingLabels{crawl.LabelPool: i.Name}); err != nil {
		return err
	}
	var members []metav1.ObjectMeta
	for _, p := range proxies.Items {
		members = append(members, p.ObjectMeta)
	}
	change := i.Compare(pool, list, members)
	i.printChange(change.Added, change.Removed, change.Excluded)
	return nil
}

func (i *importer) printChange(added, removed, excluded int) {
	i.printf("members added: %d, removed: %d, excluded: %d", added, removed, excluded)
}

func howToCrawl(namespace, name string) string {
	return "crawl through it with:\n  fairlead connect --pool " + namespace + "/" + name + " -- scrapy crawl NAME"
}

func (i *importer) checkArguments() error {
	if err := proxylist.CheckFormat(i.Format); err != nil {
		return fmt.Errorf("--format: %w", err)
	}
	if _, err := proxylist.NormalizeScheme(i.Scheme); i.Scheme != "" && err != nil {
		return errors.New("--scheme must be http, https or socks5")
	}
	return poolimport.CheckName(i.Name)
}

func (i *importer) describe(list *proxylist.List) {
	if i.dryRun {
		for _, e := range list.Entries {
			i.printf("%s", e)
		}
	}
	for _, problem := range list.Errors {
		i.printf("skipped %s", problem)
	}
	if warning := list.Warning(); warning != "" {
		i.printf("%s", warning)
	}
	i.printf("proxies: %d, duplicates: %d, invalid lines: %d", len(list.Entries), list.Duplicates, list.Invalid)
}

func (i *importer) connect() error {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = localserver.Kubeconfig(i.kubeconfig)
	overrides := &clientcmd.ConfigOverrides{Timeout: "30s"}
	if i.dryRun {
		overrides.Timeout = "5s"
	}
	overrides.Context.Namespace = i.Namespace
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides)
	config, err := loader.ClientConfig()
	if err != nil {
		return err
	}
	if i.Namespace, _, err = loader.Namespace(); err != nil {
		return err
	}
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	// Disable client-side rate limiting. When --timeout is about to expire, the limiter returns an error of its
	// own, which i.wait would not recognize as a timeout.
	config.QPS = -1
	i.cluster, err = client.New(config, client.Options{Scheme: scheme})
	return err
}

func (i *importer) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(i.out, format+"\n", args...) // a closed pipe must not interrupt the import
}
