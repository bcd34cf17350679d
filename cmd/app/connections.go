package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/pflag"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/contrib/envconfig"
	"google.golang.org/grpc"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/conn"
)

const flagTemporalAddress = "temporal-address"

// connections locate Kubernetes and Temporal.
type connections struct {
	kubeconfig        string
	temporalAddress   string
	temporalNamespace string
	// ignoreEnv ignores the TEMPORAL_* variables. `fairlead dev` sets it when it uses its own local Temporal
	// server, because the credentials in those variables are meant for another server.
	ignoreEnv bool
	// localTLS, if set, authenticates to the local Temporal server.
	localTLS *tls.Config
}

func (c *connections) addFlags(f *pflag.FlagSet) {
	f.StringVar(&c.kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, ~/.kube/config or the in-cluster configuration)")
	f.StringVar(&c.temporalAddress, flagTemporalAddress, "", "`host:port` of the Temporal frontend (default: $TEMPORAL_ADDRESS or 127.0.0.1:7233); secure it with $TEMPORAL_TLS*, $TEMPORAL_API_KEY or $TEMPORAL_API_KEY_FILE")
	f.StringVar(&c.temporalNamespace, "temporal-namespace", "", "Temporal `namespace` (default: $TEMPORAL_NAMESPACE or \"default\")")
}

func (c *connections) rest() (*rest.Config, error) {
	cfg, err := kube.Load(c.kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("find the Kubernetes cluster (--kubeconfig): %w", err)
	}
	return cfg, nil
}

// dialler connects to Temporal.
type dialler func(context.Context, conn.Options) (temporalclient.Client, error)

// dial connects to Temporal and registers missing search attributes. It retries while Temporal is unavailable.
func dial(ctx context.Context, o conn.Options) (temporalclient.Client, error) {
	return conn.Dial(ctx, o)
}

// dialLazily returns a client that connects on first use. It is for components that keep serving while Temporal
// is unavailable.
func dialLazily(_ context.Context, o conn.Options) (temporalclient.Client, error) {
	return conn.Lazy(o)
}

// open starts tracing, connects to Temporal, and stores the traced Kubernetes configuration and the Temporal
// client in s. The returned function closes the client and stops tracing.
func (c *connections) open(ctx context.Context, s *settings, connect dialler) (func(), error) {
	options, err := c.temporal()
	if err != nil {
		return nil, fmt.Errorf("load the Temporal client configuration (TEMPORAL_* variables): %w", err)
	}

	if err := instrumentTemporal(options.Base, metrics.Registry); err != nil {
		return nil, err
	}

	connection := &options.Base.ConnectionOptions
	connection.DialOptions = append(connection.DialOptions, grpc.WithChainUnaryInterceptor(s.suspects.Intercept, s.writes.Intercept))

	stopTracing, err := startTracing(ctx, "fairlead")
	if err != nil {
		return nil, err
	}
	temporal, err := connect(ctx, options)
	if err != nil {
		stopTracing()
		return nil, err
	}

	s.rest = traceKubernetes(s.rest)
	s.temporal = temporal
	s.temporalOptions = options
	s.temporalFlags = c.cliFlags(s)

	return func() {
		temporal.Close()
		stopTracing()
	}, nil
}

// temporal combines the flags with the TEMPORAL_* variables. Flags take precedence.
func (c *connections) temporal() (conn.Options, error) {
	var base temporalclient.Options
	if !c.ignoreEnv {
		var err error
		if base, err = temporalFromEnv(); err != nil {
			return conn.Options{}, err
		}
	}
	if c.localTLS != nil {
		base.ConnectionOptions = temporalclient.ConnectionOptions{TLS: c.localTLS, GrpcCompression: &temporalclient.GrpcCompressionNone{}}
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return conn.Options{
		Address:   cmp.Or(c.temporalAddress, base.HostPort, "127.0.0.1:7233"),
		Namespace: cmp.Or(c.temporalNamespace, base.Namespace, temporalclient.DefaultNamespace),
		Identity:  fmt.Sprintf("fairlead-%d@%s", os.Getpid(), host),
		Log:       slog.Default().With("part", "temporal"),
		Base:      &base,
	}, nil
}

func temporalFromEnv() (temporalclient.Options, error) {
	profile, err := envconfig.LoadClientConfigProfile(envconfig.LoadClientConfigProfileOptions{
		// Read the Temporal CLI's configuration file only if a variable asks for it. The file's default profile
		// may point at an unrelated production namespace.
		DisableFile: os.Getenv("TEMPORAL_CONFIG_FILE") == "" && os.Getenv("TEMPORAL_PROFILE") == "",
	})
	if err != nil {
		return temporalclient.Options{}, err
	}
	profile.APIKey = strings.TrimSpace(profile.APIKey) // a Secret created from a file ends in a newline
	options, err := profile.ToClientOptions(envconfig.ToClientOptionsRequest{})
	if err != nil {
		return options, err
	}

	return options, errors.Join(reloadTemporalKey(&options), reloadTemporalTLS(&options.ConnectionOptions, profile.TLS))
}
