// Package controlplane runs etcd, kube-apiserver and, optionally, the Kubernetes controller
// manager and scheduler as child processes.
package controlplane

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/internal/pkg/kube"
)

// NodeName is the name of the only node that the cluster may have.
const NodeName = "fairlead"

const defaultServiceCIDR = "10.96.0.0/24"

// Options configures the control plane's state directory and addresses.
type Options struct {
	// Dir is the state directory: certificates in pki, data in etcd.
	Dir string
	// BinDir contains the executables.
	BinDir string
	// Address is the IP address that kube-apiserver listens on; default 127.0.0.1. etcd always listens on
	// 127.0.0.1.
	Address string
	// Port of kube-apiserver.
	Port int
	// EtcdPort is the port of etcd.
	EtcdPort int
	// Prefix is prepended to each command, for example nsenter and its arguments.
	Prefix []string
	// ServiceCIDR is the range of Service IPs; default 10.96.0.0/24.
	ServiceCIDR string
	// Fsync makes etcd's writes survive a power failure. Tests leave it off.
	Fsync bool
	// Progress, if set, receives start-up messages.
	Progress func(message string)
	// LowMemory turns off kube-apiserver's workload APIs, which need a node, and its watch cache and request
	// queuing, which only pay off with many clients. It also makes etcd retain fewer log files.
	LowMemory bool
}

// ControlPlane is a running API server with its etcd.
type ControlPlane struct {
	// URL of the API server.
	URL string
	// Config has administrator credentials.
	Config *rest.Config

	options Options
	group   *child.Group
	pkiDir  string
}

// Start runs etcd and kube-apiserver as children of group and waits until the API server is ready. The state
// directory can be reused after a shutdown or a crash.
func Start(ctx context.Context, group *child.Group, o Options) (*ControlPlane, error) {
	o = o.withDefaults()
	c := &ControlPlane{
		URL:     "https://" + net.JoinHostPort(o.Address, strconv.Itoa(o.Port)),
		options: o,
		group:   group,
		pkiDir:  filepath.Join(o.Dir, "pki"),
	}
	if err := ensurePKI(c.pkiDir, o); err != nil {
		return nil, err
	}
	data, err := c.kubeconfig(Admin)
	if err != nil {
		return nil, err
	}
	if c.Config, err = kube.Decode(data); err != nil {
		return nil, fmt.Errorf("connect to the local API server: %w", err)
	}

	o.Progress("starting etcd and the Kubernetes API server")
	for _, spec := range []child.Spec{c.etcd(), c.apiServer()} {
		if _, err := group.Start(spec); err != nil {
			return nil, err
		}
	}
	return c, c.waitReady(ctx)
}

func (o Options) withDefaults() Options {
	if o.Address == "" {
		o.Address = "127.0.0.1"
	}
	if o.ServiceCIDR == "" {
		o.ServiceCIDR = defaultServiceCIDR
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	return o
}

// firstServiceIP returns the cluster IP of the "kubernetes" Service.
func (o Options) firstServiceIP() net.IP {
	ip, _, err := net.ParseCIDR(o.ServiceCIDR)
	if err != nil {
		return nil // kube-apiserver rejects the CIDR with a better message
	}
	ip = ip.To4()
	ip[3]++
	return ip
}

// command returns the command line of a program, including Options.Prefix.
func (c *ControlPlane) command(name string, args ...string) []string {
	line := append([]string{}, c.options.Prefix...)
	line = append(line, filepath.Join(c.options.BinDir, name))
	return append(line, args...)
}

// CheckPrograms returns an error that names the programs that are not in dir.
func CheckPrograms(dir string, names ...string) error {
	var missing []string
	for _, name := range names {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || info.IsDir() || info.Mode()&0o111 == 0 {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%v not found in %s: build with `make tools`", missing, dir)
	}
	return nil
}
