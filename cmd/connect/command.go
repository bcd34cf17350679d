// Package connect implements `fairlead connect`: a proxy on loopback that adds a login, and passes each request on to
// the gateway.
//
// A connection arrives as a proxy's client (relay.go), or was captured on its way to a public address (captured.go).
// choose.go decides between the gateway and a direct connection, and trust.go whether HTTPS is intercepted.
// While the gateway is unavailable, requests wait in outage.go.
package connect

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/connect/capture"
	"example.com/fairlead/cmd/connect/proxyenv"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/cmd/leasecli"
	"example.com/fairlead/internal/pkg/plaintext"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
)

const uncapturedClients = "Clients that ignore HTTPS_PROXY will crawl from this machine's own address: aiohttp without trust_env, " +
	"Crawlee, Node.js before 24, Java and browsers"

// envAllowUncaptured permits running a command where capture is impossible. Unlike --no-capture, it can be set for a whole
// machine, because it turns no capture off.
const envAllowUncaptured = "FAIRLEAD_ALLOW_UNCAPTURED"

// uncapturedError is the refusal to run a command that cannot be captured.
type uncapturedError struct{ cause error }

func (e uncapturedError) Error() string {
	return fmt.Sprintf("%v. %s. To run it anyway, pass --no-capture, or set %s=1", e.cause, uncapturedClients, envAllowUncaptured)
}

// Unwrap selects the exit code of a command that may not be run.
func (uncapturedError) Unwrap() error { return os.ErrPermission }

// options are the command's flags.
type options struct {
	cli.Connection
	gateway, caFile                    string
	pool, session, name                string
	opaque, noPassword                 bool
	intercept, noCapture, proxyPrivate bool
	requirePassword, daemons, plain    bool
	sites                              []string
	clientTimeout                      time.Duration
	port                               int

	selector map[string]string
	// selected holds the user name's options for the selector, each after a comma.
	selected string
}

// Command returns the connect command.
func Command() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "connect [flags] [-- COMMAND [ARGUMENT...]]",
		Short: "Run a crawler through the gateway",
		Long: `Runs the command with the proxy variables and a CA bundle set, so that each HTTPS request is
rotated and checked for bans. On Linux, the web connections of programs that ignore the
variables are captured too. Private addresses and databases are reached directly. Signals are
forwarded to the command, and its exit code is returned.

Where capture is impossible, as on macOS, connect runs the command only with --no-capture or
FAIRLEAD_ALLOW_UNCAPTURED=1. While the gateway restarts, requests wait for up to 2 minutes.

The command gets a proxy on loopback with a password for this run, which adds the token and
uses TLS to the gateway. Without a command, connect prints that proxy's URL and runs until
it is stopped. See docs/proxies/crawlers.md.`,
		Example: `  fairlead connect -- scrapy crawl shop
  fairlead connect --selector country=de -- scrapy crawl shop
  fairlead connect --site shop.example --client-timeout 30s -- node crawl.js
  fairlead connect --api-url https://proxy.example.com --token-file shop.token --pool vendor -- python3 crawl.py
  fairlead connect --session browser-1 --port 9001    # for a browser`,
		Args: o.checkArguments,
	}
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the command name belong to the command
	o.AddFlags(f)
	f.StringVar(&o.pool, "pool", "", "use only this `pool`; own>vendor falls back to vendor")
	cli.AddSelectorFlag(f, &o.selector)
	f.StringVar(&o.session, "session", "", "keep one address, under this `name`")
	f.Func("site", "send only this `host` and its subdomains through the gateway, and reach all others directly; repeatable", o.addSite)
	f.DurationVar(&o.clientTimeout, "client-timeout", 0, "`time` after which the crawler gives up on a request, so that the gateway does not hold one that long")
	f.BoolVar(&o.plain, "plain", false, "pass each response on at once: do not hold or repeat refused requests, and learn no limit")
	f.BoolVar(&o.opaque, "opaque", false, "do not intercept HTTPS: sites see the client's own TLS, and each tunnel stays on one address")
	f.BoolVar(&o.intercept, "intercept", false, "also intercept HTTPS for programs that do not read the CA bundle, such as a browser that has the CA")
	f.BoolVar(&o.noCapture, "no-capture", false, "only set the variables, for a command that runs sudo; programs that ignore them connect directly")
	f.BoolVar(&o.proxyPrivate, "proxy-private", false, "send requests for private addresses through the gateway too")
	f.StringVar(&o.name, "name", "", "`name` of this run in the traffic statistics (default: the command and the machine)")
	f.IntVar(&o.port, "port", 0, "`port` to listen on at 127.0.0.1 (default: a free one)")
	f.BoolVar(&o.noPassword, "no-password", false, "listen without a password; every user of this machine can then crawl with your token")
	f.BoolVar(&o.requirePassword, "require-password", false, "ask browsers and Java for the proxy's login too, so that the options in their user name apply")
	f.StringVar(&o.gateway, "gateway", "", "`URL` of the gateway, such as https://proxy.example.com:8091 (default: ask the API)")
	f.StringVar(&o.caFile, "ca-file", "", "PEM `file` of certificates that verify the API and the gateway, besides the system's roots")
	f.Lookup(plaintext.Flag).Usage = "send the token to another machine without TLS, which exposes it to the network; not needed from a pod to a Service; overrides $" + plaintext.Env
	f.BoolVar(&o.daemons, flagDaemons, false, "")
	f.Lookup(flagDaemons).Hidden = true

	// The default client would not trust --ca-file, so run creates its own.
	run := o.Runs(func(ctx context.Context, _ *client.Client, cmd *cobra.Command, args []string) error {
		err := o.run(ctx, cmd, args)
		if ended, ok := errors.AsType[*leasecli.Ended](err); ok && ctx.Err() != nil {
			cli.DieIfInterrupted(ended.Code)
		}
		return err
	})

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if o.daemons {
			o.serveDaemons()

			return nil
		}

		if o.port < 0 || o.port > math.MaxUint16 {
			return fmt.Errorf("--port %d is out of range", o.port)
		}

		if err := o.applySelector(); err != nil {
			return err
		}

		stored, err := contexts.WithURL(cmd)
		if err != nil {
			return err
		}

		o.caFile = cmp.Or(o.caFile, stored.CAFile)

		return run(cmd, args)
	}

	return cmd
}

func (o *options) addSite(text string) error {
	// An empty value is usually an unset variable, and would send the whole crawl directly.
	host, err := hostname.Normalize(text)
	if err != nil || host == "" {
		return errors.New("give one host, such as shop.example, without a scheme, path or wildcard")
	}

	o.sites = append(o.sites, host)

	return nil
}

func (o *options) checkArguments(cmd *cobra.Command, _ []string) error {
	for _, flag := range []string{"pool", "session"} {
		// An empty value is usually an unset variable, and would crawl through every pool or without a session.
		if f := cmd.Flag(flag); f.Changed && (f.Value.String() == "" || strings.ContainsAny(f.Value.String(), ",: \t")) {
			return fmt.Errorf("--%s %q: the value cannot be empty, or contain a comma, a colon or a space", flag, f.Value)
		}
	}

	if !traffic.ValidRunName(o.name) {
		return fmt.Errorf("--name must have at most %d bytes, and only printable characters", traffic.MaxRunName)
	}

	if o.clientTimeout < 0 {
		return errors.New("--client-timeout cannot be negative")
	}

	if o.opaque && o.intercept {
		return errors.New("--opaque and --intercept exclude each other")
	}

	if o.gateway != "" && o.TokenFile == "" && contexts.Named(cmd.Flags()) == "" {
		_, err := o.checkURL("the gateway", o.gateway)

		return errors.Join(errors.New("--gateway requires --token-file, so that a local server's token is not sent to another gateway"), err)
	}
	return nil
}

// user returns the gateway's user name for the flags.
func (o *options) user() string {
	user := "any" + o.selected
	if o.pool != "" {
		user += ",pool=" + o.pool
	}
	if o.session != "" {
		user += ",session=" + o.session
	}

	if o.plain {
		user += ",plain"
	}

	if o.clientTimeout > 0 {
		user += ",timeout-" + o.clientTimeout.String()
	}

	return user
}

func (o *options) run(ctx context.Context, cmd *cobra.Command, args []string) error {
	var child *exec.Cmd
	if len(args) > 0 {
		var code int
		if child, code = cli.FindProgram(cmd, args); child == nil {
			return &leasecli.Ended{Code: code}
		}
	}

	log := &notices{warn: func(message string) { cmd.PrintErrln("fairlead:", message) }}

	gateway, err := o.findGateway(ctx)
	if err != nil {
		return err
	}

	gateway.run = rand.Text() + " " + cmp.Or(o.name, defaultName(args))
	trust := newTrust(o, args, log)

	ca, err := gateway.checkLogin(ctx, trust.defaultOption())
	if err != nil {
		return err
	}

	bundle := ""
	if !o.opaque {
		if bundle, err = writeBundle(ca, log.warn); err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(filepath.Dir(bundle)) }()
	}

	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:"+strconv.Itoa(o.port))
	if err != nil {
		return fmt.Errorf("listen for the crawler (--port): %w", err)
	}

	r := newRelay(gateway, addressOf(l.Addr()), trust, log)
	r.requirePassword = o.requirePassword
	r.routes.proxyPrivate = o.proxyPrivate
	r.routes.sites = o.sites

	if o.clientTimeout > 0 {
		r.maxWait = min(r.maxWait, pacing.LastStart(o.clientTimeout, 0))
	}

	proxy := &url.URL{Scheme: "http", Host: l.Addr().String()}
	if !o.noPassword {
		r.password = rand.Text()
		proxy.User = url.UserPassword("any", r.password)
	}

	if child != nil {
		modules := ""
		if !o.noCapture && runtime.GOOS == "linux" {
			modules = writeSignalsModule()
			defer func() { _ = os.RemoveAll(modules) }()
		}

		hosts := proxyenv.DirectHosts(gateway.reachesLoopback, log.warn)
		child.Env = environment(proxy, bundle, modules, hosts)
		r.routes.exempt(hosts)
	}

	// The relay outlasts ctx, because a crawler finishes its requests after Ctrl-C.
	relaying, stop := context.WithCancel(context.WithoutCancel(ctx))

	var serving sync.WaitGroup

	defer r.summarize(ctx, cmd.ErrOrStderr())
	defer serving.Wait()
	defer stop()

	serving.Go(func() { r.serve(relaying, l) })

	if child == nil {
		return stay(ctx, cmd, proxy.String(), bundle)
	}

	return o.supervise(ctx, child, r)
}

// supervise runs child until it exits.
func (o *options) supervise(ctx context.Context, child *exec.Cmd, r *relay) error {
	captured := false
	r.capture.Successor = o.daemonServer()

	code, err := cli.RunForegroundWith(ctx, child, func() error {
		if o.noCapture {
			return child.Start()
		}

		err := gainsPrivileges(child.Path)
		if err == nil {
			err = r.capture.Start(child)
		}

		if captured = !errors.Is(err, capture.ErrUnavailable); captured {
			return err
		}

		if allowed, _ := strconv.ParseBool(os.Getenv(envAllowUncaptured)); !allowed {
			return uncapturedError{cause: err}
		}

		r.log.warn(err.Error() + ". " + uncapturedClients)

		return child.Start()
	})

	exited := time.Now()
	if r.capture.Stop(func() bool { return code == 0 && ctx.Err() == nil && r.use.crawlsInBackground(exited) }) {
		r.log.warn("the command left processes running, which can no longer reach websites; if they crawl, have the command wait for them. " +
			"If a daemon cannot connect, pass --no-capture")
	}

	switch {
	case code != 0:
		return &leasecli.Ended{Code: code}
	case err != nil || r.connections.Load() > 0:
	case len(o.sites) > 0:
		r.log.warn("the command sent no request through the gateway; if --site lacks a host that it crawled, that site saw this machine's address")
	case captured:
		r.log.warn("the command sent no request through the gateway; if it used a browser or a proxy that it did not start, sites saw that one's address")
	default:
		r.log.warn("the command sent no request through the gateway; if it ignores HTTPS_PROXY, sites saw this machine's address")
	}

	return err
}

// gainsPrivileges returns capture.ErrUnavailable for a program such as sudo, which capture would keep from working.
func gainsPrivileges(path string) error {
	info, err := os.Stat(path)
	if err != nil || os.Geteuid() == 0 {
		return nil //nolint:nilerr // starting the program reports that
	}

	// A snap is a link to the program snap, whose helper is privileged.
	target, _ := filepath.EvalSymlinks(path)
	if info.Mode()&os.ModeSetuid == 0 && filepath.Base(target) != "snap" {
		return nil
	}

	return fmt.Errorf("%w of %s, which gains privileges", capture.ErrUnavailable, filepath.Base(path))
}

// stay prints the proxy's URL, and waits for a signal. Standard output has only the URL, for scripts.
func stay(ctx context.Context, cmd *cobra.Command, proxy, bundle string) error {
	if !signal.Ignored(syscall.SIGHUP) { // a closed terminal must not leave the bundle behind
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	if bundle != "" {
		cmd.PrintErrln("fairlead: HTTPS is intercepted, so clients must trust the CA bundle", bundle)
	}
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), proxy); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
