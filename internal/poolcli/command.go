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
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/pkg/placeholder"
	"example.com/fairlead/internal/proxylist"
)

// maxNameLength is the limit in the ProxyPool CRD.
const maxNameLength = 50

type importer struct {
	kubeconfig, namespace, name string
	scheme, format, probeURL    string
	attributes                  map[string]string
	maxLeases                   int32
	dryRun                      bool
	// rotating is nil unless the flag is given.
	rotating *bool
	// ifStatic is the error for a pool that is not rotating, or nil.
	ifStatic error
	timeout  time.Duration

	cluster client.Client
	out     io.Writer
}

// Command returns the pool command.
func Command() *cobra.Command {
	var i importer
	var rotating bool
	cmd := &cobra.Command{
		Use:   "import NAME FILE",
		Short: "Create or update a ProxyPool from a list of proxies",
		Long: `Stores the list in a Secret, creates or updates the ProxyPool, and waits until every
proxy has been probed. Importing again replaces the list: proxies that it no longer
contains are drained and removed.

FILE, or - for standard input, has one proxy per line (host:port,
host:port:user:password, user:password@host:port or a URL), or is a CSV or JSON
file. Invalid lines are reported and skipped.`,
		Example: `  fairlead pool import vendor proxies.txt --dry-run
  fairlead pool import vendor proxies.csv --attribute kind=residential --max-leases 50`,
		Args: cli.Needs(2, "missing pool name", "missing list file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			data, err := readList(args[1], cmd.InOrStdin())
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("rotating") {
				i.rotating = &rotating
			}
			i.name, i.out = args[0], cmd.OutOrStdout()
			return i.run(cmd.Context(), data)
		},
	}
	f := cmd.Flags()
	f.StringVar(&i.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, then ~/.kube/config)")
	f.StringVarP(&i.namespace, "namespace", "n", "", "`namespace` of the pool (default: the kubeconfig context's)")
	f.StringVar(&i.scheme, "scheme", "", "`scheme` of entries that state none: http (default), https or socks5")
	f.StringVar(&i.format, "format", "", "`fields` of each entry in order, such as user:password:host:port or host,port,user,password,country (default auto)")
	f.StringVar(&i.probeURL, "probe-url", "", "`URL` to probe through the proxies (default: the worker's --default-probe-url)")
	f.StringToStringVar(&i.attributes, "attribute", nil, "`key=value` attribute for every proxy; repeatable")
	f.Int32Var(&i.maxLeases, "max-leases", 0, "`number` of concurrent leases per proxy (default 10)")
	f.BoolVar(&rotating, "rotating", false, "each connection has another exit address; logins may hold {session} and {country}")
	f.BoolVar(&i.dryRun, "dry-run", false, "only parse the list; do not contact the cluster")
	f.DurationVar(&i.timeout, "timeout", 10*time.Minute, "`time` to wait for the proxies; 0 does not wait")
	pool := &cobra.Command{Use: "pool", Short: "Manage proxy pools"}
	pool.AddCommand(cmd)
	return pool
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

func (i *importer) run(ctx context.Context, data []byte) error {
	if err := i.checkArguments(); err != nil {
		return err
	}
	list, err := i.parse(data)
	if err != nil {
		return err
	}
	i.describe(list)
	if i.ifStatic = needsRotating(list); i.ifStatic != nil && i.dryRun && !*cmp.Or(i.rotating, new(false)) {
		return i.ifStatic
	}
	if data, err = fitSecret(data); err != nil || i.dryRun {
		return err
	}
	if err := i.connect(); err != nil {
		return fmt.Errorf("connect to Kubernetes (--kubeconfig): %w", err)
	}
	revision, err := i.store(ctx, data)
	if err != nil || i.timeout == 0 {
		return err
	}
	return i.wait(ctx, revision)
}

func (i *importer) checkArguments() (err error) {
	if len(i.name) > maxNameLength || len(validation.IsDNS1123Subdomain(i.name)) > 0 {
		return fmt.Errorf("invalid pool name %q: use up to %d lower-case letters, digits and hyphens", i.name, maxNameLength)
	}
	if err := proxylist.CheckFormat(i.format); err != nil {
		return fmt.Errorf("--format: %w", err)
	}
	if i.scheme != "" {
		if i.scheme, err = proxylist.NormalizeScheme(i.scheme); err != nil {
			return errors.New("--scheme must be http, https or socks5")
		}
	}
	return nil
}

func (i *importer) parse(data []byte) (*proxylist.List, error) {
	list, err := proxylist.ParseFormat(data, i.scheme, i.format)
	if err == nil && list.IsErrorMessage() {
		return nil, errors.New("the file looks like an error message, such as error:429, and not like a list; " +
			"if it names proxies, use their full DNS names or IP addresses")
	}
	return list, err
}

// needsRotating returns an error if a login has a placeholder, which only a rotating pool fills in.
func needsRotating(list *proxylist.List) error {
	for _, e := range list.Entries {
		for _, name := range placeholder.Names(e.Username, e.Password) {
			if name == placeholder.Session || name == "country" { // other braces may be part of a password
				return fmt.Errorf("the login of %s has the placeholder {%s}; pass --rotating", e, name)
			}
		}
	}
	return nil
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
	rules.ExplicitPath = i.kubeconfig
	overrides := &clientcmd.ConfigOverrides{Timeout: "30s"}
	overrides.Context.Namespace = i.namespace
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides)
	config, err := loader.ClientConfig()
	if err != nil {
		return err
	}
	if i.namespace, _, err = loader.Namespace(); err != nil {
		return err
	}
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	config.QPS = -1 // near a deadline, the rate limiter fails with an error that hides the timeout
	i.cluster, err = client.New(config, client.Options{Scheme: scheme})
	return err
}

func (i *importer) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(i.out, format+"\n", args...) // a closed pipe must not interrupt the import
}
