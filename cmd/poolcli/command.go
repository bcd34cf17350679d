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
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/proxies/pools/proxylist"
	"example.com/fairlead/internal/proxies/probe"
)

type importer struct {
	pools.Import

	flags      *pflag.FlagSet
	kubeconfig string
	dryRun     bool
	timeout    time.Duration
	add, yes   bool
	// link is set if it takes the place of a file.
	link, refresh string

	// ask prompts for confirmation. It is nil if nobody can answer, as in a script.
	ask     func() error
	cluster *cluster
	out     io.Writer
	warn    func(...any)
}

// Command returns the pool command.
func Command() *cobra.Command {
	pool := &cobra.Command{Use: "pool", Short: "Create, import, change and delete proxy pools"}
	pool.AddCommand(importCommand(), createCommand(), listCommand(), setCommand(), scaleCommand(), replaceCommand(), deleteCommand())
	return pool
}

func importCommand() *cobra.Command {
	i := importer{Import: pools.Import{RotatingRemedy: "pass --rotating"}}
	connection := newAccess()
	var rotating bool
	cmd := &cobra.Command{
		Use:   "import NAME FILE|LINK",
		Short: "Create or update a ProxyPool from a list of proxies",
		Long: `Stores the list in a Secret, creates or updates the ProxyPool, and waits until every proxy has
been probed. Importing again replaces the list, unless you pass --add.

FILE, or - for standard input, has one proxy per line, or is a CSV or JSON file. LINK is a vendor's
download link.`,
		Example: `  fairlead pool import vendor proxies.txt --dry-run
  fairlead pool import vendor proxies.csv --attribute kind=residential --max-leases 50
  fairlead pool import vendor extra.txt --add
  fairlead pool import vendor 'https://vendor.example/download/KEY' --refresh 1h
  fairlead pool import vendor "https://$ACCOUNT@vendor.example/list" --login user:password`,
		Args: cli.Needs(2, "missing pool name", "missing list file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("rotating") {
				i.Rotating = &rotating
			}
			i.Name = args[0]
			i.out = cmd.OutOrStdout()
			i.warn = cmd.PrintErrln
			if cli.Attended(cmd) {
				i.ask = func() error { return cli.Continue(cmd) }
			}

			data, list, err := i.read(args[1], cmd.InOrStdin())
			if err != nil {
				return err
			}

			if i.link == "" && !i.usesAPI(cmd) {
				return i.importThroughKubernetes(cmd.Context(), list)
			}

			return connection.runs(func(ctx context.Context, api *apiclient.Client, _ *cobra.Command, _ []string) error {
				return i.importThroughAPI(ctx, api, data)
			})(cmd, args)
		},
	}
	f := cmd.Flags()
	i.flags = f
	connection.AddFlags(f)
	f.StringVar(&i.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, that of a running fairlead server, or ~/.kube/config)")
	f.StringVarP(&i.Namespace, "namespace", "n", "", "`namespace` of the pool (default: the kubeconfig context's; the chart's if only it has the pool, or the API may write only there)")
	f.StringVar(&i.Scheme, "scheme", "", "`scheme` of entries that state none: http (default), https or socks5; https also makes the label https mean TLS")
	f.StringVar(&i.Format, "format", "", "`fields` of each entry in order, such as user:password:host:port or host,port,user,password,country (default auto)")
	f.StringVar(&i.Login, "login", "", "`user:password` for the entries that have no login; none removes it")
	f.StringVar(&i.ProbeURL, "probe-url", "", "`URL` to probe through the proxies (default: the worker's --default-probe-url)")
	f.StringToStringVar(&i.Attributes, "attribute", nil, "`key=value` attribute for every proxy; repeatable")
	f.Int32Var(&i.MaxLeases, "max-leases", 0, "`number` of concurrent leases per proxy; set it if the vendor limits connections (default 100)")
	f.BoolVar(&rotating, "rotating", false, "each connection gets a different exit address; credentials may contain {session} and {country} (default for a new pool: detected from these placeholders, or by probes)")
	f.BoolVar(&i.add, "add", false, "add the entries to the pool's list, instead of replacing it")
	f.StringVar(&i.refresh, "refresh", "", "`time` between the downloads of a link (default 10m)")
	f.BoolVarP(&i.yes, "yes", "y", false, "remove more than 30 % of the pool without confirmation")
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

// read checks the arguments, and reads and describes the list. If source is a link, it sets i.link and returns no list.
func (i *importer) read(source string, stdin io.Reader) (data []byte, list *proxylist.List, err error) {
	switch err := i.checkArguments(); {
	case err != nil:
		return nil, nil, err
	case pools.IsLink(source) && i.kubeconfig != "":
		return nil, nil, errors.New("a link is imported through the API; omit --kubeconfig")
	case pools.IsLink(source):
		i.link = source
		return nil, nil, nil
	case i.refresh != "":
		return nil, nil, errors.New("--refresh applies only to a link")
	}

	if data, err = readList(source, stdin); err != nil {
		return nil, nil, err
	}

	if list, err = i.Read(data); err == nil {
		i.describe(list)
	}

	return data, list, err
}

func (i *importer) importThroughKubernetes(ctx context.Context, list *proxylist.List) error {
	err := i.connect(ctx)
	if err != nil && !i.dryRun {
		return fmt.Errorf("connect to Kubernetes (--kubeconfig), or pass --api-url: %w", err)
	}

	if err == nil && i.add {
		if list, err = i.Join(ctx, i.cluster); err != nil {
			return err
		}
	}

	if warning := i.JoinWarning(); warning != "" {
		i.warn("Warning:", warning)
	}

	// Without a cluster, a dry run assumes a new pool.
	pool := &crawl.ProxyPool{}

	var change pools.Change
	if err == nil {
		change, err = i.describeChange(ctx, pool)
	}
	if err != nil { // a dry run needs no cluster, and an import needs no right to list Proxies
		i.warn("Warning: cannot compare the list with the pool:", err)
	}
	if i.dryRun {
		marked, err := i.SetRotating(pool)
		i.printMarked(marked)

		return err
	}

	if err := i.confirm(change); err != nil {
		return err
	}
	stored, err := i.Store(ctx, i.cluster, false)
	if err != nil {
		return err
	}
	i.printf("ProxyPool %s/%s reads the list from Secret %s", i.Namespace, i.Name, stored.Secret)
	i.printMarked(stored.MarkedRotating)
	i.printf("%s", howToCrawl(i.Namespace, i.Name))
	i.printf("%s", probe.DescribeUsage(stored.Pool, len(list.Entries)))

	return i.finish(ctx, stored.Created, i.readinessOf(stored.Revision), func() error {
		_, err := i.Store(ctx, i.cluster, false)

		return err
	})
}

// describeChange reads the pool, if it exists, and prints how many members the list adds and removes.
func (i *importer) describeChange(ctx context.Context, pool *crawl.ProxyPool) (change pools.Change, err error) {
	err = i.cluster.Get(ctx, client.ObjectKey{Namespace: i.Namespace, Name: i.Name}, pool)
	if client.IgnoreNotFound(err) != nil {
		return change, err
	}
	scheme := i.Scheme
	if pool.Spec.List != nil {
		scheme = cmp.Or(scheme, string(pool.Spec.List.Scheme))
	}

	if warning := pools.OwnerWarning(pool); warning != "" {
		i.warn("Warning:", warning)
	}

	if pool.DownloadsList() && pool.ListSecretName() != "" {
		i.warn("Warning:", pools.WarningEndsDownloads)
	}

	list, err := proxylist.Parse(i.Data(), scheme, i.Format)
	if err != nil {
		return change, err
	}
	var proxies metav1.PartialObjectMetadataList
	proxies.SetGroupVersionKind(crawl.GroupVersion.WithKind("ProxyList"))
	if err := i.cluster.List(ctx, &proxies, client.InNamespace(i.Namespace), client.MatchingLabels{crawl.LabelPool: i.Name}); err != nil {
		return change, err
	}
	var members []metav1.ObjectMeta
	for _, p := range proxies.Items {
		members = append(members, p.ObjectMeta)
	}
	change = i.Compare(pool, list, members)
	i.printChange(change)

	return change, nil
}

func (i *importer) printChange(c pools.Change) {
	i.printf("members added: %d, removed: %d, excluded: %d", c.Added, c.Removed, c.Excluded)
}

func (i *importer) printMarked(marked bool) {
	if marked {
		i.printf("a login has a placeholder, so a new pool is marked as rotating")
	}
}

// confirm requires --yes, or a person's answer, before much of a pool is removed.
func (i *importer) confirm(c pools.Change) error {
	if i.yes || i.add || !c.RemovesMuch() {
		return nil
	}

	effect := fmt.Sprintf("removes %d of the pool's %d proxies, with their logins", c.Removed, c.Removed+c.Retained)
	alternative := "To add to the pool instead, pass --add"

	if i.link != "" {
		effect = fmt.Sprintf("replaces the pool's list of %d proxies with the link", c.Removed)
		alternative = "A link cannot be added with --add; to retain the list, choose another pool"
	}

	if i.ask == nil {
		return fmt.Errorf("nothing was imported, because this %s. To confirm that, pass --yes. %s", effect, alternative)
	}

	i.printf("This %s. %s.", effect, alternative)

	return i.ask()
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

	return pools.CheckName(i.Name)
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

// connect opens the cluster, and chooses the namespace unless the user has.
func (i *importer) connect(ctx context.Context) (err error) {
	timeout := clusterTimeout
	if i.dryRun {
		timeout = 5 * time.Second
	}

	i.cluster, err = openCluster(i.flags, i.kubeconfig, timeout)
	if err == nil && i.Namespace == "" {
		i.Namespace, err = i.cluster.namespaceOf(ctx, i.Name)
	}

	return err
}

func (i *importer) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(i.out, format+"\n", args...) // a closed pipe must not interrupt the import
}
