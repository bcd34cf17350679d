package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"example.com/fairlead/deploy/local/controlplane"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/ports"
)

// Names of the flags that set Options, for error messages. See also Ports.Flags.
const (
	FlagNodeSubnet  = "node-subnet"
	FlagHTTPAddress = "http-address"
)

// loopback is the address that the stack listens on. The only exception is the optional Kubernetes node
// (Options.Node), which has its own address.
const loopback = "127.0.0.1"

// Options configures the stack.
type Options struct {
	// StateDir holds all persistent state; see the package comment.
	StateDir string
	// BinDir contains the executables, and image archives in its subdirectory "images".
	BinDir string
	// FindServers, if set, returns the directory to use instead of BinDir. It is called after
	// the state directory is locked and cleaned.
	FindServers func(context.Context) (string, error)
	// Ports to listen on.
	Ports Ports
	// HTTPAddress is the optional address of Fairlead's HTTP API. It is checked for conflicts like Ports, and
	// included in AlreadyRunningError.
	HTTPAddress string
	// Node makes this machine a node of the cluster, so that pods run.
	Node bool
	// NodeSubnet chooses the node's addresses; see node.Options.
	NodeSubnet int
	// Kubeconfig is the path of a kubeconfig for an existing cluster, which is used instead of a local one. The
	// current context must be allowed to apply Fairlead's CRDs and RBAC manifests.
	Kubeconfig string
	// TemporalAddress names an existing Temporal to use instead of a local one.
	TemporalAddress string
	// Production omits the echo target and the examples, restricts Temporal to clients that have Stack.TemporalTLS,
	// and accepts configuration files in a new state directory. It cannot be combined with Node.
	Production bool
	// Clean starts with an empty state directory.
	Clean bool
	// BeforeClean, if set, is called before the state is deleted, to stop anything that depends on it. If it
	// fails, nothing is deleted.
	BeforeClean func(context.Context) error
	// Progress, if set, receives start-up messages. It may be called concurrently.
	Progress func(message string)
}

// Ports holds the ports on which the stack listens. They are loopback ports of the host, except that with
// Options.Node the Kubernetes API and etcd listen in the node's network namespace.
type Ports struct {
	Kubernetes int
	Etcd       int
	Temporal   int
	TemporalUI int
	Echo       int
}

// DefaultPorts returns each server's conventional port.
func DefaultPorts() Ports {
	return Ports{Kubernetes: 6443, Etcd: 2379, Temporal: 7233, TemporalUI: 8233, Echo: 8085}
}

// PortFlag is a command line flag that sets a port.
type PortFlag struct {
	Name  string
	Usage string
	Value *int
}

// Flags returns the flags that set the ports. Errors about port conflicts name these flags.
func (p *Ports) Flags() []PortFlag {
	return []PortFlag{
		{"kubernetes-port", "`port` of the Kubernetes API", &p.Kubernetes},
		{"etcd-port", "`port` of etcd", &p.Etcd},
		{"temporal-port", "`port` of the Temporal server", &p.Temporal},
		{"temporal-ui-port", "`port` of the Temporal Web UI", &p.TemporalUI},
		{"echo-port", "`port` of the echo target, which returns the caller's address", &p.Echo},
	}
}

func (o Options) validate() error {
	if o.Node && o.Kubeconfig != "" {
		return errors.New("--node cannot be combined with --kubeconfig: the node only joins the local cluster")
	}
	if o.StateDir == "" || o.BinDir == "" {
		return errors.New("a state directory and a binary directory are required")
	}
	return nil
}

// check reports missing executables and address conflicts before anything is started.
func (o *Options) check() error {
	var needed []string
	if o.Kubeconfig == "" {
		needed = append(needed, controlplane.Programs()...)
		needed = append(needed, "kube-controller-manager")
	}
	if o.Node {
		needed = append(needed, "kube-scheduler")
	}
	if o.TemporalAddress == "" {
		needed = append(needed, temporal.ProgramIn(o.BinDir))
	}
	errs := []error{controlplane.CheckPrograms(o.BinDir, needed...)}
	flagOf := map[string]string{}
	for _, l := range o.listeners() {
		if other, used := flagOf[l.address]; used {
			errs = append(errs, fmt.Errorf("address %s is given twice: choose another port with %s or %s", l.address, other, l.flag))
			continue
		}
		flagOf[l.address] = l.flag
		errs = append(errs, ports.Check(l.address, l.flag))
	}
	return errors.Join(errs...)
}

// listener is an address to listen on, and the flag that sets it.
type listener struct{ address, flag string }

func (o *Options) listeners() []listener {
	var all []listener
	for _, f := range o.Ports.Flags() {
		if o.listensOn(f.Value) {
			all = append(all, listener{address(*f.Value), "--" + f.Name})
		}
	}
	if o.HTTPAddress != "" {
		all = append(all, listener{o.HTTPAddress, "--" + FlagHTTPAddress})
	}
	return all
}

// listensOn reports whether the stack opens a given port on the host. The argument must point to a field of
// o.Ports: the pointer, not the port number, identifies the server.
func (o *Options) listensOn(value *int) bool {
	switch value {
	case &o.Ports.Kubernetes, &o.Ports.Etcd:
		return o.Kubeconfig == "" && !o.Node // with a node, they listen in its network namespace instead
	case &o.Ports.Temporal, &o.Ports.TemporalUI:
		return o.TemporalAddress == "" && *value != 0
	}
	return !o.Production
}

func address(port int) string { return net.JoinHostPort(loopback, strconv.Itoa(port)) }

// kubernetesAddress describes the location of the Kubernetes API for messages.
func (o Options) kubernetesAddress() string {
	switch {
	case o.Kubeconfig != "":
		return "of " + o.Kubeconfig
	case o.Node:
		return fmt.Sprintf("https://10.200.%d.2:%d", o.NodeSubnet, o.Ports.Kubernetes)
	}
	return "https://" + address(o.Ports.Kubernetes)
}
