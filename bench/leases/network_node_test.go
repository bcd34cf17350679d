//go:build soak && node

package main

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// reaches reports whether a namespace can connect to the host.
func reaches(t *testing.T, n *network, namespace int, l net.Listener) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	host, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	line := slices.Concat(n.prefix(namespace), []string{"bash", "-c", "exec 3<>/dev/tcp/" + host + "/" + port})
	return exec.CommandContext(ctx, line[0], line[1:]...).Run() == nil
}

func TestSoakNodePartitionIsolatesOneNamespace(t *testing.T) {
	localtest.Alone(t) // other tests check the host for leaked links
	n, err := createNetwork(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	removed := false
	t.Cleanup(func() {
		if !removed {
			_ = n.remove(context.Background())
		}
	})
	l, err := net.Listen("tcp", n.host()+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	var namespaces []int
	for range 2 {
		namespace, err := n.add(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		namespaces = append(namespaces, namespace)
	}
	connects := func(i int, when string) {
		t.Helper()
		eventually.Until(t, fmt.Sprintf("%s, namespace %d reaches this machine", when, i+1), func() bool { return reaches(t, n, namespaces[i], l) })
	}
	connects(0, "at first")
	connects(1, "at first")
	if err := n.cut(t.Context(), namespaces[0]); err != nil {
		t.Fatal(err)
	}
	if reaches(t, n, namespaces[0], l) {
		t.Error("the first namespace reaches this machine though it is cut off")
	}
	connects(1, "once the first is cut off")
	if err := n.heal(t.Context(), namespaces[0]); err != nil {
		t.Fatal(err)
	}
	connects(0, "once the partition is healed")
	removed = true
	if err := n.remove(t.Context()); err != nil {
		t.Fatal(err)
	}
	left, err := ip(t.Context(), "-o", "link", "show")
	if err != nil || strings.Contains(left, n.name) {
		t.Errorf("%v: something is left of %s:\n%s", err, n.name, left)
	}
}
