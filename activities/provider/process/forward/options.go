// Package forward is the forward proxy that a process instance runs: HTTP and
// CONNECT, optional basic authentication, and all outgoing connections from one
// address. It is independent of the provider.
package forward

import (
	"io"
	"time"

	"github.com/spf13/pflag"
)

// Options configure a forward proxy.
type Options struct {
	// Listen is the host and port to serve on.
	Listen string
	// LoopbackClients closes connections that do not come from a loopback address. It has no flag.
	LoopbackClients bool
	// DialFrom is the local IP address of all outgoing connections; empty lets the
	// system choose.
	DialFrom string
	// Exit is like DialFrom, for a proxy that reaches the Internet. It also denies private and link-local
	// destinations and the machine's own addresses. Only one proxy can use an exit at a time.
	Exit string
	// AllowDestinations lists the exceptions to that denial: addresses and CIDRs, separated by commas.
	AllowDestinations string
	// AuthFile holds "username:password" in one line; empty disables authentication.
	AuthFile string
	// LockFile, if set, is an existing file that the process locks until it exits. The lock shows other processes
	// that the proxy is still running; see liveness.go.
	LockFile string
	// StopGrace is how long requests and tunnels may continue during shutdown.
	StopGrace time.Duration
	// Out receives the log.
	Out io.Writer
	// Shared replaces the other options: the process runs the proxies that the process provider requests.
	Shared bool
}

// Names of the flags.
const (
	flagListen    = "listen"
	flagDialFrom  = "dial-from"
	flagExit      = "exit"
	flagAllow     = "allow-destinations"
	flagAuthFile  = "auth-file"
	flagLockFile  = "lock-file"
	flagStopGrace = "stop-grace"
)

// AddFlags declares the flags that set o.
func (o *Options) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&o.Listen, flagListen, "127.0.0.1:3128", "`host:port` to listen on")
	fs.StringVar(&o.DialFrom, flagDialFrom, "", "local IP `address` of all outgoing connections (default: the system chooses)")
	fs.StringVar(&o.Exit, flagExit, "", "like --dial-from, but deny private and link-local destinations and this machine; one proxy per `address`")
	fs.StringVar(&o.AllowDestinations, flagAllow, "", "comma-separated addresses and `CIDRs` that --exit does not deny")
	fs.StringVar(&o.AuthFile, flagAuthFile, "", "`file` with \"username:password\" that clients must present (default: none)")
	fs.StringVar(&o.LockFile, flagLockFile, "", "existing `file` to lock while the proxy runs; fails when another process holds it")
	fs.DurationVar(&o.StopGrace, flagStopGrace, time.Second, "`time` for which requests and tunnels may continue after SIGTERM")
	fs.BoolVar(&o.Shared, SharedFlag, false, "run the proxies that the process provider requests")
	fs.Lookup(SharedFlag).Hidden = true
}

// Args returns the command-line flags that reproduce o, except for LoopbackClients, Out and Shared.
func (o *Options) Args() []string {
	args := []string{"--" + flagListen + "=" + o.Listen}
	for _, f := range []struct{ name, value string }{
		{flagDialFrom, o.DialFrom},
		{flagExit, o.Exit},
		{flagAllow, o.AllowDestinations},
		{flagAuthFile, o.AuthFile},
		{flagLockFile, o.LockFile},
	} {
		if f.value != "" {
			args = append(args, "--"+f.name+"="+f.value)
		}
	}
	return append(args, "--"+flagStopGrace+"="+o.StopGrace.String())
}
