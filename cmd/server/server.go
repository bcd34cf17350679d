package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/clock"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/hostname"
)

const (
	// defaultProbeURL is also the chart's.
	defaultProbeURL = "https://checkip.amazonaws.com/"
	// serverGCPercent is the default GOGC of the servers. It trades a little CPU time for the memory of a small
	// machine. Unlike a memory limit, it does not slow down a large fleet.
	serverGCPercent = "20"
	// ownGCPercent is higher, because the gateway allocates for each request.
	ownGCPercent = 50

	flagPlaintext = "allow-plaintext"
)

// serverOptions are the flags of `fairlead server`.
type serverOptions struct {
	StackOptions
	certFile, keyFile string
	allowPlaintext    bool
	keepBackups       int
	temporalSize      resource.QuantityValue

	// apiURL and gatewayURL are how clients reach the listeners.
	apiURL, gatewayURL string

	flags         *pflag.FlagSet
	version       string
	backupCommand func() *cobra.Command
	// notifySocket is where systemd expects to hear that the service is ready, or "".
	notifySocket string
	// generated names the files that this start creates, if it is the first.
	generated []string
}

// Command returns the server command. version is Fairlead's, and backupCommand returns the command
// that writes the periodic backup.
func Command(version string, backupCommand func() *cobra.Command) *cobra.Command {
	o := serverOptions{version: version, backupCommand: backupCommand}
	o.Production, o.Ports = true, local.DefaultPorts()
	o.Ports.TemporalUI = 0
	cmd := &cobra.Command{
		Use:   "server",
		Short: "Run Fairlead on one machine, without a cluster",
		Long: `Runs the gateway, the API and console, and the Kubernetes API and Temporal behind them,
from one state directory. Requires Linux. It manages proxies only, unless --kubeconfig
names a cluster. Other fairlead commands on this machine find it without any flag.

It restarts a server that dies, and writes a backup every 30 minutes.
To upgrade, replace the binaries and start it again; it first copies its data.
See docs/operations/server.md.`,
		Example: `  fairlead server
  fairlead server --gateway-address 10.0.0.5:8091 --allow-plaintext    # on a private network
  fairlead server --http-address :443 --tls-cert-file cert.pem --tls-key-file key.pem \
    --gateway-address :8091 --gateway-tls-cert cert.pem --gateway-tls-key key.pem`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.runServer(cmd.Context(), cmd.OutOrStdout()) },
	}
	cmd.SetUsageFunc(printUsage)
	f := cmd.Flags()
	o.flags = f
	o.AddFlags(f)
	f.StringVar(&o.ProbeURL, "default-probe-url", defaultProbeURL, "health check `URL` for proxies that set none")
	f.StringVar(&o.certFile, "tls-cert-file", "", "PEM certificate chain `file`; enables HTTPS for the API and console, and is reloaded when it changes")
	f.StringVar(&o.keyFile, "tls-key-file", "", "PEM private key `file` for --tls-cert-file")
	f.BoolVar(&o.allowPlaintext, flagPlaintext, false, "let the API and the gateway listen beyond loopback without TLS, which exposes tokens to the network")
	f.IntVar(&o.keepBackups, "keep-backups", 7, "`number` of daily backups to retain")
	o.temporalSize.Quantity = resource.MustParse("256Mi")
	f.Var(&o.temporalSize, "temporal-max-size", "`size` of Temporal's database above which the oldest workflow history is deleted")
	cmd.MarkFlagsRequiredTogether("tls-cert-file", "tls-key-file")
	f.Lookup("state-dir").Usage += " (default: ~/.local/state/fairlead)"
	f.Lookup("temporal-ui-port").Usage += ", through which every local user controls Temporal (default: no UI)"
	f.Lookup("console-url").Usage = "`URL` at which people open the console, for links in notifications (default: the one that the start prints)"
	f.Lookup("only").Usage = "`controllers` to run: proxies, addons (default: both with --kubeconfig, otherwise proxies)"
	return cmd
}

func (o *serverOptions) runServer(ctx context.Context, out io.Writer) error {
	if o.StateDir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return fmt.Errorf("pass --state-dir: %w", err)
		}
		o.StateDir = filepath.Join(home, ".local", "state", "fairlead")
	}
	var stopStoring func()
	o.lastValid, stopStoring = fileutil.UseStore(Absolute(o.StateDir))
	defer stopStoring()
	if err := o.complete(); err != nil {
		return err
	}
	finder, err := o.Prepare(out)
	if err != nil {
		return err
	}
	finder.Upgrade = true
	finder.PrivateTemporal = true
	o.FindServers = func(ctx context.Context) (string, error) { return o.openState(ctx, finder) }

	// The servers inherit the umask and the environment. etcd would tell systemd that the whole service is ready.
	syscall.Umask(0o077)
	o.notifySocket = os.Getenv("NOTIFY_SOCKET")
	_ = os.Unsetenv("NOTIFY_SOCKET") // fails only for an invalid name
	if os.Getenv("GOGC") == "" {
		_ = os.Setenv("GOGC", serverGCPercent)
		debug.SetGCPercent(ownGCPercent)
	}

	err = o.Run(ctx, out, o.serve)
	if exit, ok := errors.AsType[*child.ExitError](err); ok && exit.Name == "etcd" {
		return fmt.Errorf("%w\nIf etcd's data is damaged, see \"Restore a backup\" in docs/operations/server.md", err)
	}
	return err
}

// complete fills in the defaults, and validates the flags that only this command has.
func (o *serverOptions) complete() error {
	if info, err := os.Stat(o.StateDir); err == nil {
		// Files that root created there would lock the service's user out.
		if owner, ok := info.Sys().(*syscall.Stat_t); ok && int(owner.Uid) != os.Geteuid() {
			return fmt.Errorf("%s belongs to user ID %d: run the server as that user", o.StateDir, owner.Uid)
		}
	}
	if o.keepBackups < 1 {
		return errors.New("--keep-backups must be at least 1")
	}
	if o.temporalSize.Value() < minTemporalSize {
		return errors.New("--temporal-max-size must be at least 4Mi")
	}
	if o.Kubeconfig == "" {
		if err := o.Components.OnlyProxies(); err != nil {
			return err
		}
	}
	var apiErr, gatewayErr error
	o.apiURL, apiErr = o.clientURL(local.FlagHTTPAddress, "tls-cert-file", "tls-key-file")
	o.gatewayURL, gatewayErr = o.clientURL("gateway-address", "gateway-tls-cert", "gateway-tls-key")
	return errors.Join(apiErr, gatewayErr)
}

// clientURL returns the URL of a listener, with a host that its certificate is valid for. It rejects a listener that
// would send tokens over a network in the clear.
func (o *serverOptions) clientURL(addressFlag, certFlag, keyFlag string) (string, error) {
	address := o.flag(addressFlag)
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("--%s: %w", addressFlag, err)
	}
	if o.flag(certFlag) != "" {
		pair, err := fileutil.OpenReloaded("certificate", o.flag(certFlag), o.flag(keyFlag), tls.LoadX509KeyPair, slog.Default(), clock.RealClock{})
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w\nIf it was lost with the state directory, run: fairlead restore BACKUP --files-only --state-dir %s", err, text.ShellWord(o.StateDir))
		}

		if err != nil {
			return "", fmt.Errorf("load the certificate (--%s, --%s): %w", certFlag, keyFlag, err)
		}
		return "https://" + hostname.Reachable(net.JoinHostPort(certifiedHost(pair.Current().Leaf, host), port)), nil
	}
	if o.allowPlaintext || hostname.IsLoopback(host) {
		return "http://" + hostname.Reachable(address), nil
	}
	return "", fmt.Errorf("--%s %s is reachable from other machines, and tokens would travel unencrypted: pass --%s, or --%s on a trusted network",
		addressFlag, address, certFlag, flagPlaintext)
}

// certifiedHost returns host, unless the certificate is not valid for it and names another.
func certifiedHost(certificate *x509.Certificate, host string) string {
	names := append([]string{host}, certificate.DNSNames...)
	for _, ip := range certificate.IPAddresses {
		names = append(names, ip.String())
	}
	usable := func(name string) bool { return !strings.Contains(name, "*") && certificate.VerifyHostname(name) == nil }
	return names[max(0, slices.IndexFunc(names, usable))]
}

func (o *serverOptions) flag(name string) string { return o.flags.Lookup(name).Value.String() }

// openState runs when the state directory is locked and no server has started. It returns the directory of the
// servers, once the data is ready for their versions.
func (o *serverOptions) openState(ctx context.Context, finder BinaryFinder) (string, error) {
	if err := os.Chmod(o.StateDir, 0o700); err != nil { // #nosec G302 -- a directory
		return "", err
	}
	if err := o.prepareConfiguration(); err != nil {
		return "", err
	}
	if err := ports.Check(o.Components.GatewayAddress(), "--gateway-address"); err != nil {
		return "", err
	}
	if err := o.Components.ListenEarly(ctx); err != nil {
		return "", err
	}

	if err := FreeSpace(ctx, o.StateDir, o.temporalSize.Value(), slog.Default()); err != nil {
		return "", err
	}
	dir, err := finder.Find(ctx)
	if err != nil {
		return "", err
	}

	versions, err := ReadVersions(ctx, o.version, dir, finder.Kubernetes, finder.Temporal)
	if err != nil {
		return "", err
	}

	if err := UpgradeStateDir(o.StateDir, versions, finder.Out); err != nil || !finder.Kubernetes {
		return dir, err
	}

	return dir, ConvertEtcd(ctx, o.StateDir, dir, finder.Out)
}

// serve runs the components and the periodic maintenance until ctx is canceled.
func (o *serverOptions) serve(ctx context.Context, stack *local.Stack, report *Progress) error {
	env, err := o.Environment(stack, serverProviders)
	if err != nil {
		return err
	}
	env.Alone = o.Kubeconfig == "" && o.TemporalAddress == ""
	if o.certFile != "" {
		// The certificate names a public host, which this machine may not be able to resolve or verify. So the
		// gateway, the worker and local commands get a listener of their own.
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			return fmt.Errorf("serve the API on loopback: %w", err)
		}
		defer func() { _ = l.Close() }()
		env.CertFile, env.KeyFile = o.certFile, o.keyFile
		env.LocalListener, env.APIURL = l, "http://"+l.Addr().String()
	}
	env.Console.GatewayURL = o.gatewayURL
	env.ConsoleURL = o.apiURL
	self := cli.LocalServer{PID: os.Getpid(), URL: env.APIURL, TokenFile: env.APITokenFile, Kubeconfig: Absolute(stack.Kubeconfig), Gateway: o.gatewayURL}
	self.StateDir = o.StateDir
	self.Settings, self.Files = o.settings()

	withdraw, err := cli.AnnounceServer(o.StateDir, self)
	if err != nil {
		return fmt.Errorf("record the server's address for local commands: %w", err)
	}
	defer withdraw()

	keeper := &Maintainer{
		StateDir: o.StateDir, Defragment: stack.Defragment, KeepBackups: o.keepBackups, Log: slog.Default(),
		Backup: func(ctx context.Context, file string) error { return o.backUp(ctx, self, file) },
	}
	env.Health = func() []client.Component {
		return slices.Concat(componentsOf(stack.Servers()), o.temporalExposure(stack), keeper.States(), o.fileStates())
	}
	ctx, cancel := context.WithCancel(ctx)
	var maintenance sync.WaitGroup
	defer maintenance.Wait()
	defer cancel()
	env.OnReady = func() {
		if err := o.recordGenerated(); err != nil {
			slog.Warn("a restore will treat the initial files as your own", "error", err)
		}
		maintenance.Go(func() { keeper.Run(ctx) })
		maintenance.Go(func() { o.boundSpace(ctx, stack) })
		report.PrintReady(o.banner(stack))
		o.notifyReady()
	}
	return o.Components.Run(ctx, env)
}

// backUp runs `fairlead backup` in this process, and logs its warnings.
func (o *serverOptions) backUp(ctx context.Context, self cli.LocalServer, file string) error {
	var warnings strings.Builder
	cmd := o.backupCommand()
	cmd.SetArgs([]string{file, "--force", "--state-dir", self.StateDir, "--kubeconfig", self.Kubeconfig, "--api-url", self.URL, "--token-file", self.TokenFile})
	cmd.SetOut(io.Discard)
	cmd.SetErr(&warnings)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err := cmd.ExecuteContext(ctx)
	if err == nil && warnings.Len() > 0 {
		slog.Warn("the backup is incomplete", "file", file, "warnings", warnings.String())
	}
	return err
}

// notifyReady implements sd_notify(3), so that `systemctl start` returns when commands work.
func (o *serverOptions) notifyReady() {
	if o.notifySocket == "" {
		return
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: o.notifySocket})
	if err == nil {
		_, err = conn.Write([]byte("READY=1"))
		err = errors.Join(err, conn.Close())
	}
	if err != nil {
		slog.Warn("cannot notify systemd", "error", err)
	}
}

// banner contains no secret, because a service's output is stored in the journal.
func (o *serverOptions) banner(stack *local.Stack) string {
	warning := ""
	for _, exposure := range o.temporalExposure(stack) {
		warning = "\n  Warning: " + exposure.Message + ".\n"
	}

	gateway := o.gatewayURL
	if _, port, _ := net.SplitHostPort(o.Components.GatewayAddress()); strings.HasPrefix(gateway, "https:") {
		gateway += ", or http://127.0.0.1:" + port + " on this machine"
	}
	return fmt.Sprintf(`
  gateway          %s (user "any", password: a token)
  API and console  %s
  operator token   %s
  state            %s
%s
  Next:
    fairlead pool import vendor proxies.txt
    fairlead connect -- curl https://checkip.amazonaws.com/
    fairlead status

  Ctrl-C or SIGTERM stops the server.
`, gateway, o.apiURL, o.TokenFile(), o.StateDir, warning)
}
