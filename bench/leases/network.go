package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// network is a bridge on the host with a network namespace for each replica, so that a replica can be
// partitioned without its connections being reset.
type network struct {
	// name is the bridge's name, and the prefix of the namespace and link names.
	name string
	// subnet is the third octet of the network's addresses.
	subnet     int
	namespaces int
}

// subnets is the number of /24 subnets that createNetwork searches for a free one. The pid selects the first one
// to try.
const subnets = 250

// createNetwork creates the bridge and gives the host an address on it.
func createNetwork(ctx context.Context) (*network, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("network partitions require root: run as root, or pass -blows 0")
	}
	n := &network{name: fmt.Sprintf("fl-%d", os.Getpid())}
	for try := range subnets {
		n.subnet = (os.Getpid() + try) % subnets
		routes, err := ip(ctx, "-o", "route", "show", "root", n.address(0)+"/24")
		if err != nil {
			return nil, err
		}
		if routes == "" {
			break
		}
		if try == subnets-1 {
			return nil, errors.New("no subnet of 10.253.0.0/16 is free: remove the conflicting routes")
		}
	}
	err := runIPCommands(ctx, [][]string{
		{"link", "add", n.name, "type", "bridge"},
		{"addr", "add", n.host() + "/24", "dev", n.name},
		{"link", "set", n.name, "up"},
	})
	if err != nil {
		return nil, errors.Join(err, n.remove(ctx))
	}
	return n, nil
}

func (n *network) address(host int) string { return fmt.Sprintf("10.253.%d.%d", n.subnet, host) }

// host returns the host's address.
func (n *network) host() string { return n.address(1) }

// namespaceAddress returns the address of the ith namespace, counted from 1.
func (n *network) namespaceAddress(i int) string { return n.address(10 + i) }

func (n *network) namespaceName(i int) string { return n.name + "-" + strconv.Itoa(i) }

// prefix returns the command prefix that runs a program in the ith namespace.
func (n *network) prefix(i int) []string {
	return []string{"nsenter", "--net=/run/netns/" + n.namespaceName(i)}
}

// add creates a namespace and returns its number.
func (n *network) add(ctx context.Context) (int, error) {
	n.namespaces++
	name := n.namespaceName(n.namespaces)
	return n.namespaces, runIPCommands(ctx, [][]string{
		{"netns", "add", name},
		{"-n", name, "link", "set", "lo", "up"},
		{"link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name},
		{"link", "set", name, "master", n.name},
		{"link", "set", name, "up"},
		{"-n", name, "addr", "add", n.namespaceAddress(n.namespaces) + "/24", "dev", "eth0"},
		{"-n", name, "link", "set", "eth0", "up"},
	})
}

// cut drops all traffic to and from the ith namespace until heal is called.
func (n *network) cut(ctx context.Context, i int) error {
	return runIPCommands(ctx, [][]string{{"link", "set", n.namespaceName(i), "down"}})
}

func (n *network) heal(ctx context.Context, i int) error {
	return runIPCommands(ctx, [][]string{{"link", "set", n.namespaceName(i), "up"}})
}

// remove deletes the links, the namespaces and the bridge. It continues after errors.
func (n *network) remove(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	var errs []error
	for i := 1; i <= n.namespaces; i++ {
		// Delete the link explicitly. Deleting the namespace would also remove it, but only asynchronously.
		_, link := ip(ctx, "link", "del", n.namespaceName(i))
		_, space := ip(ctx, "netns", "del", n.namespaceName(i))
		errs = append(errs, link, space)
	}
	_, bridge := ip(ctx, "link", "del", n.name)
	return errors.Join(append(errs, bridge)...)
}

func runIPCommands(ctx context.Context, commands [][]string) error {
	for _, args := range commands {
		if _, err := ip(ctx, args...); err != nil {
			return err
		}
	}
	return nil
}

func ip(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput() // #nosec G204 -- arguments of this package
	if err != nil {
		return "", fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}
