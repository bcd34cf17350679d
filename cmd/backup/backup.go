package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/cli/explain"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/kube"
)

const (
	flagRecipient = "age-recipient"
	flagIdentity  = "age-identity"
	flagClusterID = "cluster-id"
	flagMaxSize   = "max-size"

	requestTimeout = time.Minute
	// apiRetries is how long a request is retried while Fairlead's HTTP API is unavailable.
	apiRetries = 3 * time.Second
)

// servers holds the settings for connecting to the Kubernetes API and to Fairlead's HTTP API.
type servers struct {
	kubeconfig string
	stateDir   string
	api        cli.Connection
	// context is the name of the selected context, or "". It is set by cluster.
	context string
}

func (s *servers) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, that of a running fairlead server, ~/.kube/config or the in-cluster configuration)")
	f.StringVar(&s.stateDir, "state-dir", "", "state `directory` of the fairlead server whose files are included (default: that of the running server with this kubeconfig)")
	s.api.AddFlags(f)
	s.api.RetryTimeout = apiRetries
}

// cluster returns a client and the address of the API server.
func (s *servers) cluster(cmd *cobra.Command) (client.Client, string, error) {
	kubeconfig, err := contexts.Kubeconfig(cmd.Flags(), cli.ServerKubeconfig(s.kubeconfig))
	if err != nil {
		return nil, "", err
	}
	s.context = contexts.Named(cmd.Flags())

	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return nil, "", fmt.Errorf("find the Kubernetes cluster (--kubeconfig): %w", err)
	}
	scheme, err := kube.Scheme()
	if err != nil {
		return nil, "", err
	}
	config.Timeout = requestTimeout
	config.QPS = -1
	c, err := client.New(config, client.Options{Scheme: scheme})
	return c, config.Host, err
}

func (s *servers) withAPI(cmd *cobra.Command, do func(context.Context, *apiclient.Client) error) error {
	return s.api.Runs(func(ctx context.Context, api *apiclient.Client, _ *cobra.Command, _ []string) error {
		return do(ctx, api)
	})(cmd, nil)
}

type backupOptions struct {
	servers
	system, clusterID string
	recipients        []string
	force             bool
	periodic          bool
}

// Command returns the backup command.
func Command() *cobra.Command { return newCommand(&backupOptions{}) }

// PeriodicCommand returns the backup command as `fairlead server` runs it, which displaces no better backup.
func PeriodicCommand() *cobra.Command {
	cmd := newCommand(&backupOptions{periodic: true})
	_ = cmd.Flag(contexts.Flag).Value.Set("") // a server ignores the variable; setting a string cannot fail

	return cmd
}

func newCommand(o *backupOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save Fairlead's objects, Secrets, release histories, timeline, cooldowns and usage to a file",
		Long: `Saves the Proxies, ProxyPools, Addons and GitSyncs with their status, the Secrets and
ConfigMaps that they refer to, the release histories and their key, the cluster ID, the
timeline, and the cooldowns and usage if the API is reachable. It also saves the generated
tokens and CA, so the file holds the operator token.
For fairlead server, it also saves the configuration files and credentials in the state
directory. It does not include the add-ons' own objects or volumes.`,
		Example: `  fairlead backup fairlead.backup
  fairlead backup fairlead.backup --age-recipient age1...`,
		Args: cli.Needs(1, "name the FILE to write"),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, args[0]) },
	}
	f := cmd.Flags()
	o.addFlags(f)
	f.StringVar(&o.system, "system-namespace", "fairlead-system", "`namespace` that Fairlead is installed in")
	f.StringVar(&o.clusterID, flagClusterID, "", "cluster `ID` to record; needed only if older workers run with --cluster-id (default: the ID in use)")
	f.StringArrayVar(&o.recipients, flagRecipient, nil, "encrypt the file to this age public `key`; may be repeated")
	f.BoolVar(&o.force, "force", false, "overwrite FILE if it exists")
	return cmd
}

func (o *backupOptions) run(cmd *cobra.Command, path string) error {
	recipients, err := o.check(path)
	if err != nil {
		return err
	}

	c, host, err := o.cluster(cmd)
	if err != nil {
		return err
	}
	if o.periodic {
		if err := checkNotRestoring(cmd.Context(), c); err != nil {
			return err
		}
	}
	f, dangling, err := collect(cmd.Context(), c, o.system)
	if err != nil {
		return fmt.Errorf("back up %s: %w", host, err)
	}
	f.ClusterID = cmp.Or(o.clusterID, f.ClusterID)

	f.Server, err = o.collectServer()
	if err != nil {
		return err
	}

	if o.periodic {
		if err := f.protectEarlier(path); err != nil {
			return err
		}
	}
	for _, id := range dangling {
		cmd.PrintErrf("warning: %s is referenced but does not exist\n", id)
	}
	err = o.withAPI(cmd, func(ctx context.Context, api *apiclient.Client) (err error) {
		f.Cooldowns, err = readCooldowns(ctx, api, f)
		return err
	})
	cooldowns := proxyCount(len(f.Cooldowns))
	if err != nil {
		cooldowns = "not saved"
		cmd.PrintErrln("warning: the backup has no cooldowns:", explain.Text(err))
	}
	bans := o.addBans(cmd, f)
	records := o.addRecords(cmd, c, f)
	if err := cmp.Or(cmd.Context().Err(), f.checkKey()); err != nil {
		return err
	}
	if err := f.write(path, recipients); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	protection := "It holds secrets and is not encrypted; see --" + flagRecipient + "."
	if len(recipients) > 0 {
		protection = "It holds secrets and is encrypted."
	}
	printLine(cmd, "Wrote %s from %s, cluster ID %s:\n  %s; cooldowns: %s; bans: %s; %s\n%s\n%s",
		path, host, f.ClusterID, count(f.Objects), cooldowns, bans, records, protection, f.describe())
	return nil
}

// check validates the arguments and returns the age public keys (recipients) to encrypt the file to.
func (o *backupOptions) check(path string) (recipients []age.Recipient, err error) {
	switch info, err := os.Lstat(path); {
	case path == "-", err == nil && !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case err == nil && !o.force:
		return nil, fmt.Errorf("%s exists; choose another name or pass --force", path)
	}
	for _, key := range o.recipients {
		parsed, err := age.ParseRecipients(strings.NewReader(key)) //nolint:staticcheck // most users have X25519 keys
		if err != nil {                                            // do not quote the value: it may be a private key
			return nil, fmt.Errorf("--%s is not an age public key; it starts with age1, and `age-keygen -y KEYFILE` prints it", flagRecipient)
		}
		recipients = append(recipients, parsed...)
	}
	return recipients, nil
}

// printLine prints a line to standard output. It ignores errors, because a closed pipe must not interrupt a
// restore.
func printLine(cmd *cobra.Command, format string, args ...any) {
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), format+"\n", args...)
}
