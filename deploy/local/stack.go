// Package local runs the servers behind `fairlead dev` and `fairlead server`: a Kubernetes control plane, an
// optional node, Temporal and an echo target. It does not run Fairlead's own components.
//
// The state directory contains:
//
//	lock        the process that owns the directory
//	kubeconfig  administrator credentials for the local cluster
//	pki         the cluster's certificates and keys
//	etcd        the cluster's data
//	temporal    Temporal's database
//	examples    example manifests, with their chart and git repositories
//	node        the node's runtime files
//	run         the pid and start time of each server
//	log         each server's output, and the output before its last start or rotation (.1)
package local

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy"
	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/node"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/kube"
)

// Stack is a running local stack.
type Stack struct {
	// RESTConfig has administrator credentials for the local cluster, or the credentials of Options.Kubeconfig.
	RESTConfig *rest.Config
	// Kubeconfig is the path of the equivalent kubeconfig file.
	Kubeconfig string
	// TemporalAddress is the host:port of Temporal's gRPC frontend.
	TemporalAddress string
	// TemporalTLS is the configuration that a client of Temporal needs, or nil if it needs none.
	TemporalTLS *tls.Config
	// UIAddress is the URL of Temporal's Web UI. It is empty if the stack uses an existing Temporal server
	// (Options.TemporalAddress).
	UIAddress string
	// EchoURL is the echo target's URL for clients on the host.
	EchoURL string
	// NodeEchoURL is the echo target's URL for pods; empty without a node.
	NodeEchoURL string

	options  Options
	lock     *os.File
	group    *child.Group
	cluster  *Cluster
	echo     *errgroup.Group
	stopEcho context.CancelFunc
	stopUI   func()
}

// Start starts the stack. If it fails, nothing is left running.
func Start(ctx context.Context, o Options) (*Stack, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	var err error
	if o.StateDir, err = filepath.Abs(o.StateDir); err != nil {
		return nil, fmt.Errorf("find the state directory: %w", err)
	}
	s := &Stack{options: o, cluster: &Cluster{}, echo: &errgroup.Group{}, stopEcho: func() {}, stopUI: func() {}}
	s.lock, err = lock(o.StateDir, o.Production, owner{
		PID: os.Getpid(), Since: time.Now(), Kubernetes: o.kubernetesAddress(), HTTP: o.HTTPAddress,
	})
	if err != nil {
		return nil, err
	}
	if err := s.start(ctx); err != nil {
		return nil, errors.Join(err, s.Stop(context.WithoutCancel(ctx)))
	}
	return s, nil
}

func (s *Stack) start(ctx context.Context) error {
	if err := s.resetState(ctx); err != nil {
		return err
	}
	if s.options.FindServers != nil {
		var err error
		if s.options.BinDir, err = s.options.FindServers(ctx); err != nil {
			return err
		}
	}
	if err := s.options.check(); err != nil {
		return err
	}
	tasks, tasksCtx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return s.startCluster(tasksCtx) })
	tasks.Go(func() error { return s.startTemporal(tasksCtx) })
	if err := tasks.Wait(); err != nil || s.options.Production {
		return err
	}
	return s.startEcho(ctx)
}

// resetState stops anything that a previous run left running, and deletes the state if Options.Clean is set. It
// also creates s.group.
func (s *Stack) resetState(ctx context.Context) error {
	var err error
	if s.group, err = child.NewGroup(s.options.StateDir); err != nil {
		return err
	}
	if err := s.group.EndLeftovers(ctx); err != nil {
		return err
	}
	if err := node.Clean(ctx, node.Options{Dir: s.options.StateDir}); err != nil {
		return err
	}
	if !s.options.Clean {
		return nil
	}
	s.options.Progress("deleting the previous state")
	if s.options.BeforeClean != nil {
		if err := s.options.BeforeClean(ctx); err != nil {
			return fmt.Errorf("prepare to delete the state: %w", err)
		}
	}
	entries, err := os.ReadDir(s.options.StateDir)
	if err != nil {
		return fmt.Errorf("remove the state: %w", err)
	}
	for _, e := range entries {
		if e.Name() == lockName {
			continue
		}
		if err := os.RemoveAll(filepath.Join(s.options.StateDir, e.Name())); err != nil {
			return fmt.Errorf("remove the state: %w", err)
		}
	}
	s.group, err = child.NewGroup(s.options.StateDir)
	return err
}

func (s *Stack) startCluster(ctx context.Context) error {
	o := s.options
	if o.Kubeconfig != "" {
		return s.useCluster(ctx)
	}
	options := ClusterOptions{ControlPlane: controlplane.Options{
		Dir: o.StateDir, BinDir: o.BinDir, Port: o.Ports.Kubernetes, EtcdPort: o.Ports.Etcd, Fsync: true, Progress: o.Progress,
		LowMemory: o.Production,
	}}
	if o.Node {
		options.Node = &node.Options{
			Dir: o.StateDir, BinDir: o.BinDir, Subnet: o.NodeSubnet, SubnetFlag: "--" + FlagNodeSubnet, Progress: o.Progress,
		}
	}
	var err error
	if s.cluster, err = StartCluster(ctx, s.group, options); err != nil {
		return err
	}
	s.RESTConfig = s.cluster.Config
	s.Kubeconfig = filepath.Join(o.StateDir, "kubeconfig")
	if err := s.cluster.WriteKubeconfig(s.Kubeconfig, controlplane.Admin); err != nil {
		return err
	}
	o.Progress("the Kubernetes API is ready")
	return nil
}

// useCluster installs Fairlead's CRDs and RBAC manifests in an existing cluster.
func (s *Stack) useCluster(ctx context.Context) error {
	s.Kubeconfig = s.options.Kubeconfig
	config, err := kube.Load(s.Kubeconfig)
	if err != nil {
		return fmt.Errorf("read kubeconfig %s: %w", s.Kubeconfig, err)
	}
	s.RESTConfig = config
	s.options.Progress("installing Fairlead's CRDs at " + config.Host)
	return controlplane.Apply(ctx, config, deploy.Files, manifests...)
}

func (s *Stack) startTemporal(ctx context.Context) error {
	o := s.options
	if o.TemporalAddress != "" {
		s.TemporalAddress = o.TemporalAddress
		return nil
	}
	server, err := temporal.Start(ctx, s.group, temporal.Options{
		Dir: filepath.Join(o.StateDir, "temporal"), BinDir: o.BinDir,
		Port: o.Ports.Temporal, UIPort: o.Ports.TemporalUI, Private: o.Production, Progress: o.Progress,
	})
	if err != nil {
		return err
	}
	s.TemporalAddress, s.UIAddress, s.TemporalTLS = server.Address, server.UI, server.TLS
	s.stopUI = server.Close
	o.Progress("Temporal is ready")
	return nil
}

// startEcho serves the echo target and the example charts, to this machine and to any pods.
func (s *Stack) startEcho(ctx context.Context) error {
	serve, cancel := context.WithCancel(context.WithoutCancel(ctx)) // ctx only bounds start-up
	s.stopEcho = cancel
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address(s.options.Ports.Echo))
	if err != nil {
		return fmt.Errorf("start the echo target: %w", err)
	}
	s.EchoURL = "http://" + l.Addr().String()
	examples := Samples{Dir: filepath.Join(s.options.StateDir, "examples"), Files: deploy.Examples, URL: s.EchoURL}
	charts := EchoMount{Path: SampleChartsPath, Handler: http.FileServer(http.Dir(examples.ChartsDir()))}
	s.echo.Go(func() error { return ServeEcho(serve, l, charts) })
	if s.cluster.Node != nil {
		l, err := s.cluster.Node.Listen(s.options.Ports.Echo)
		if err != nil {
			return err
		}
		s.NodeEchoURL = "http://" + l.Addr().String()
		s.echo.Go(func() error { return ServeEcho(serve, l, charts) })
	}
	if err := s.writeExamples(); err != nil {
		return fmt.Errorf("write the examples: %w", err)
	}
	// examples.Write must run last. It overwrites two of the Addon manifests that writeExamples wrote, with
	// versions that refer to the sample repositories.
	return examples.Write()
}

// Supervise restarts the servers that exit from now on; see child.Group.Supervise.
func (s *Stack) Supervise(log *slog.Logger) { s.group.Supervise(log) }

// Servers returns the state of the servers that the stack runs.
func (s *Stack) Servers() []child.Status { return s.group.Statuses() }

// Defragment shrinks the local cluster's etcd database.
func (s *Stack) Defragment(ctx context.Context) error {
	if s.cluster.ControlPlane == nil {
		return nil
	}
	return s.cluster.Defragment(ctx)
}

// ResetTemporal restarts the stack's own Temporal server, if it has one, with an empty database.
func (s *Stack) ResetTemporal(reason string) error {
	return temporal.Reset(s.group, filepath.Join(s.options.StateDir, "temporal"), reason)
}

// Done returns a channel that is closed when a server exits and is not restarted. The caller should then call Stop.
func (s *Stack) Done() <-chan struct{} { return s.group.Done() }

// Err reports which server exited and why. It returns nil until Done is closed.
func (s *Stack) Err() error { return s.group.Err() }

// Stop stops all servers, and reverts the changes that the optional node made to this machine. When ctx is done,
// the servers that are still running are killed.
func (s *Stack) Stop(ctx context.Context) error {
	s.stopUI()
	s.stopEcho()
	errs := []error{s.echo.Wait()}
	if s.group != nil {
		errs = append(errs, s.group.Stop(ctx))
	}
	errs = append(errs, s.cluster.Close(context.WithoutCancel(ctx)), s.lock.Close())
	return errors.Join(errs...)
}
