//go:build node

package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/node"
)

func TestNodeListsMissingPrograms(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, err := node.Open(t.Context(), node.Options{Dir: t.TempDir(), BinDir: t.TempDir(), Subnet: 3})
	if err == nil {
		t.Fatal("a node was opened without its programs")
	}
	for _, want := range []string{
		"apt-get install --no-install-recommends containerd runc iptables iproute2 util-linux mount",
		"kubelet kube-proxy etcd kube-apiserver kube-controller-manager kube-scheduler",
		filepath.Join("images", "squid.tar"),
		"make tools",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %q does not say %q", err, want)
		}
	}
}

func TestNodeCleanIgnoresEmptyState(t *testing.T) {
	dir := t.TempDir()
	if err := node.Clean(t.Context(), node.Options{Dir: dir}); err != nil {
		t.Fatal(err)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the directory holds %v (%v)", entries, err)
	}
}
