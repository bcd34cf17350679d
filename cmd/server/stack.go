package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/spf13/pflag"

	"example.com/fairlead/api/client"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/cmd/app"
	"example.com/fairlead/deploy/local"
	"example.com/fairlead/internal/pkg/fileutil"
)

const (
	// stopTimeout is how long the local stack may take to stop.
	stopTimeout = 30 * time.Second
	// serverExitGrace is how long Fairlead's components may take to stop after one of the stack's servers, such as
	// Temporal or the Kubernetes API server, has exited and cannot be restarted.
	serverExitGrace = 2 * time.Second
)

// StackOptions are the flags that `fairlead dev` and `fairlead server` share.
type StackOptions struct {
	local.Options
	temporalNamespace string
	ProvidersFile     string
	ProbeURL          string
	Components        *app.Combined
	Console           app.ConsoleSettings
	// lastValid is nil for `fairlead dev`, which refuses to start with an invalid file.
	lastValid *fileutil.Store
}

// ServeFunc runs Fairlead's components on a stack until ctx is canceled.
type ServeFunc func(ctx context.Context, stack *local.Stack, report *Progress) error

// AddFlags registers the flags. The current values of o.StateDir and o.Ports are the defaults.
func (o *StackOptions) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&o.StateDir, "state-dir", o.StateDir, "`directory` for persistent state")
	f.StringVar(&o.BinDir, "bin-dir", "", "take the server binaries only from this `directory`")
	f.StringVar(&o.HTTPAddress, local.FlagHTTPAddress, "127.0.0.1:8090", "`host:port` of Fairlead's HTTP API")
	for _, p := range o.Ports.Flags() {
		if !o.Production || p.Value != &o.Ports.Echo {
			f.IntVar(p.Value, p.Name, *p.Value, p.Usage)
		}
	}
	f.StringVar(&o.Kubeconfig, "kubeconfig", "", "kubeconfig `file` of an existing cluster to use instead of a local one")
	f.StringVar(&o.TemporalAddress, "temporal-address", "", "`host:port` of an existing Temporal to use instead of a local one")
	f.StringVar(&o.temporalNamespace, "temporal-namespace", "default", "Temporal `namespace`")
	f.StringVar(&o.ProvidersFile, "providers", "", "providers `file` (default: providers.yaml in the state directory, created if missing)")
	o.Console.AddFlags(f)
	o.Components = app.NewCombined(f)
	f.Lookup("targets").Usage += " (default: targets.yaml in the state directory)"
}

// Prepare validates the flags, makes the directories absolute, and returns the Finder that locates the server
// binaries. If --bin-dir is not set, that uses the directory of the release archive, `make install` or `make dev`.
func (o *StackOptions) Prepare(out io.Writer) (BinaryFinder, error) {
	if runtime.GOOS != "linux" {
		return BinaryFinder{}, errors.New("this command requires Linux; run it in a Linux VM, or install Fairlead in a cluster")
	}
	if err := o.Components.Check(); err != nil {
		return BinaryFinder{}, err
	}
	given := o.BinDir != ""
	if !given {
		self, err := os.Executable()
		if err != nil {
			return BinaryFinder{}, fmt.Errorf("find the server binaries: %w", err)
		}
		o.BinDir = filepath.Join(filepath.Dir(self), "..", "libexec", "fairlead")
		if _, err := os.Stat(o.BinDir); err != nil {
			o.BinDir = filepath.Dir(self)
		}
	}
	o.StateDir, o.BinDir = Absolute(o.StateDir), Absolute(o.BinDir)

	return BinaryFinder{
		StateDir: o.StateDir, BinDir: o.BinDir, BinDirOnly: given,
		Kubernetes: o.Kubeconfig == "", Node: o.Node, Temporal: o.TemporalAddress == "", Out: out,
	}, nil
}

// Run starts the servers, calls serve while it supervises them, and then stops them.
func (o StackOptions) Run(ctx context.Context, out io.Writer, serve ServeFunc) error {
	report := &Progress{out: out, start: time.Now()}
	o.Progress = report.Print
	stack, err := local.Start(ctx, o.Options)
	if err != nil {
		return err
	}
	stack.Supervise(slog.Default())
	err = serveUntilFailure(ctx, stack, report, serve)
	report.Print("stopping; press Ctrl-C again to exit immediately")
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	return errors.Join(err, stack.Stop(stop))
}

// serveUntilFailure runs serve until ctx is canceled, or a server cannot be restarted.
func serveUntilFailure(ctx context.Context, stack *local.Stack, report *Progress, serve ServeFunc) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- serve(ctx, stack, report) }()
	select {
	case err := <-ended:
		return err
	case <-stack.Done():
	}
	cancel()
	select {
	case err := <-ended:
		return errors.Join(stack.Err(), err)
	case <-time.After(serverExitGrace): // stop waiting: a component may be stuck in a call to the dead server
		return stack.Err()
	}
}

// Environment creates the files that are missing from the state directory, and returns the wiring of the components.
// providers is the content of a new providers file.
func (o StackOptions) Environment(stack *local.Stack, providers string) (app.Environment, error) {
	env := app.Environment{
		REST:              stack.RESTConfig,
		TemporalAddress:   stack.TemporalAddress,
		TemporalNamespace: o.temporalNamespace,
		TemporalTLS:       stack.TemporalTLS,
		StateDir:          o.StateDir,
		ProvidersFile:     o.ProvidersFile,
		ProbeURL:          o.ProbeURL,
		TargetsFile:       filepath.Join(o.StateDir, "targets.yaml"),
		HTTPAddress:       o.HTTPAddress,
		TokensFile:        filepath.Join(o.StateDir, "tokens.yaml"),
		APIURL:            "http://" + DialAddress(o.HTTPAddress),
		APITokenFile:      o.TokenFile(),
		Console:           o.Console,
		Health:            func() []client.Component { return componentsOf(stack.Servers()) },
	}
	if env.ProvidersFile == "" {
		env.ProvidersFile = filepath.Join(o.StateDir, "providers.yaml")
		if err := o.createIfMissing(env.ProvidersFile, providers); err != nil {
			return env, err
		}
	}
	if err := o.writeDefaultTargets(env.TargetsFile); err != nil {
		return env, err
	}
	if o.lastValid != nil {
		if err := setAsideLostTokens(env.TokensFile, o.lastValid.Copy(env.TokensFile)); err != nil {
			return env, err
		}
	}

	err := tokenstore.EnsureOperatorToken(env.TokensFile, env.APITokenFile)
	if o.lastValid == nil {
		return env, err
	}
	// This also runs without an error, because the API rejects a few more files than EnsureOperatorToken.
	if salvageErr := salvageTokens(env.TokensFile, o.lastValid.Copy(env.TokensFile), env.APITokenFile); err != nil && salvageErr != nil {
		return env, errors.Join(err, salvageErr)
	}
	return env, nil
}

// TokenFile returns the file of the operator token.
func (o StackOptions) TokenFile() string { return filepath.Join(o.StateDir, "operator.token") }

// DialAddress converts a listen address to one that a local client can dial.
func DialAddress(address string) string {
	host, port, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
		return net.JoinHostPort("localhost", port)
	}
	return address
}

// Absolute returns the absolute form of path, or path itself if that fails.
func Absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
