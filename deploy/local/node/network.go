package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// namespaceDir is where iproute2 keeps network namespaces.
const namespaceDir = "/run/netns"

// Address returns the node's IP address, on which the API server also listens.
func (n *Node) Address() string { return fmt.Sprintf("10.200.%d.2", n.options.Subnet) }

// gateway returns the host's address on the link to the node.
func (n *Node) gateway() string { return fmt.Sprintf("10.200.%d.1", n.options.Subnet) }

func (n *Node) linkCIDR() string { return fmt.Sprintf("10.200.%d.0/30", n.options.Subnet) }

func (n *Node) podCIDR() string { return fmt.Sprintf("10.244.%d.0/24", n.options.Subnet) }

// ServiceCIDR returns the range of Service IPs.
func (n *Node) ServiceCIDR() string { return fmt.Sprintf("10.96.%d.0/24", n.options.Subnet) }

func (n *Node) namespaceFile() string { return filepath.Join(namespaceDir, n.name) }

// Prefix returns the command prefix that runs a program in the node's network namespace.
func (n *Node) Prefix() []string { return []string{"nsenter", "--net=" + n.namespaceFile()} }

// Listen listens on the node's address, which both pods and the host can reach. The socket stays in the node's
// network namespace, whichever thread uses it.
func (n *Node) Listen(port int) (net.Listener, error) {
	var l net.Listener
	err := n.inNetwork(func() error {
		var err error
		l, err = net.Listen("tcp", net.JoinHostPort(n.Address(), strconv.Itoa(port)))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("listen in the node's network: %w", err)
	}
	return l, nil
}

// checkSubnet returns an error if the host already has a route within the node's address ranges.
func (n *Node) checkSubnet(ctx context.Context) error {
	for _, cidr := range []string{n.linkCIDR(), n.podCIDR(), n.ServiceCIDR()} {
		routes, err := ip(ctx, "-o", "route", "show", "root", cidr)
		if err != nil {
			return err
		}
		if routes != "" {
			first, _, _ := strings.Cut(routes, "\n")
			return fmt.Errorf("the machine already has the route %q within %s: remove it, or choose other addresses with %s",
				strings.TrimSpace(first), cidr, n.options.SubnetFlag)
		}
	}
	return nil
}

// makeNetwork creates the network namespace, its link to the host, and the routes to pods and Services.
func (n *Node) makeNetwork(ctx context.Context) error {
	steps := [][]string{
		{"netns", "add", n.name},
		{"-n", n.name, "link", "set", "lo", "up"},
		{"link", "add", n.name, "type", "veth", "peer", "name", "eth0", "netns", n.name},
		{"addr", "add", n.gateway() + "/30", "dev", n.name},
		{"link", "set", n.name, "up"},
		{"-n", n.name, "addr", "add", n.Address() + "/30", "dev", "eth0"},
		{"-n", n.name, "link", "set", "eth0", "up"},
		{"route", "add", n.podCIDR(), "via", n.Address(), "dev", n.name},
		{"route", "add", n.ServiceCIDR(), "via", n.Address(), "dev", n.name},
		// The node has no default route, and the kernel refuses to connect to an address without a route. This
		// route lets connections to Service IPs reach kube-proxy's rules, which rewrite the destination.
		{"-n", n.name, "route", "add", n.ServiceCIDR(), "via", n.gateway()},
	}
	for _, args := range steps {
		if _, err := ip(ctx, args...); err != nil {
			return err
		}
	}
	err := n.inNetwork(func() error {
		return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o600) // applies to that namespace only
	})
	if err != nil {
		return fmt.Errorf("enable IP forwarding on the node: %w", err)
	}
	return nil
}

// removeNetwork deletes the link, and with it its routes, and then the network namespace.
func (n *Node) removeNetwork(ctx context.Context) error {
	var errs []error
	if _, err := os.Stat(filepath.Join("/sys/class/net", n.name)); err == nil {
		_, err := ip(ctx, "link", "del", n.name)
		errs = append(errs, err)
	}
	if _, err := os.Stat(n.namespaceFile()); err == nil {
		_, err := ip(ctx, "netns", "del", n.name)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// ip runs iproute2.
func ip(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "ip", args...) // #nosec G204 -- arguments are this package's own
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return stdout.String(), nil
}
