package node

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/controlplane"
)

//go:embed files/*.tmpl
var files embed.FS

var templates = template.Must(template.ParseFS(files, "files/*.tmpl"))

// images are preloaded because the cluster has no registry.
var images = []string{"pause", "squid"}

const (
	runtimeTimeout = 30 * time.Second
	pollEvery      = 50 * time.Millisecond
)

// templateData is the data for the templates.
type templateData struct {
	Dir             string
	Name            string
	NodeName        string
	Address         string
	PodCIDR         string
	CNIPrograms     string
	AuthorityFile   string
	ProxyKubeconfig string
}

// writeFiles renders the template of each path into the node's directory.
func (n *Node) writeFiles(s templateData, paths ...string) error {
	for _, path := range paths {
		var text bytes.Buffer
		if err := templates.ExecuteTemplate(&text, filepath.Base(path)+".tmpl", s); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
		target := filepath.Join(n.dir, path)
		if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
		if err := os.WriteFile(target, text.Bytes(), 0o600); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
	}
	return nil
}

// privateDirs are paths that are hard-coded in the node's programs. In the node's mount namespace they are
// bind-mounted from the state directory, so that the node neither sees nor changes the host's copies.
var privateDirs = []string{"/run/containerd", "/var/lib/kubelet", "/var/lib/cni", "/var/log/containers"}

// bindMountScript takes the arguments "ROOT DIR... -- COMMAND". It bind-mounts ROOT/DIR onto each DIR and then
// runs COMMAND.
const bindMountScript = `
set -e
private=$1
shift
while [ "$1" != -- ]; do
  mount --bind "$private$1" "$1"
  shift
done
shift
exec "$@"
`

// startContainerd runs containerd in a new mount namespace. The kernel destroys the namespace when its last
// process exits, so no mount can leak.
func (n *Node) startContainerd(group *child.Group) error {
	private := filepath.Join(n.dir, "private")
	command := append(n.Prefix(), "unshare", "--mount", "--propagation=private", "sh", "-c", bindMountScript, "privately", private)
	for _, dir := range privateDirs {
		if err := os.MkdirAll(filepath.Join(private, dir), 0o700); err != nil {
			return fmt.Errorf("create private directory: %w", err)
		}
		command = append(command, dir)
	}
	command = append(command, "--", "containerd", "--config", filepath.Join(n.dir, "containerd.toml"))
	p, err := group.Start(child.Spec{Name: "containerd", Command: command})
	n.runtime = p
	return err
}

// inRuntimeNamespaces wraps a command so that it runs in containerd's network and mount namespaces.
func (n *Node) inRuntimeNamespaces(command ...string) []string {
	mounts := "--mount=/proc/" + strconv.Itoa(n.runtime.PID()) + "/ns/mnt"
	return append(append(n.Prefix(), mounts), command...)
}

// importImages waits for containerd's socket and loads the images.
func (n *Node) importImages(ctx context.Context, group *child.Group) error {
	ready, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	socket := filepath.Join(n.dir, "private/run/containerd/containerd.sock")
	for {
		if _, err := os.Stat(socket); err == nil {
			break
		}
		select {
		case <-group.Done():
			return group.Err()
		case <-ready.Done():
			return fmt.Errorf("wait for containerd: %w", ready.Err())
		case <-tick.C:
		}
	}
	for _, image := range images {
		n.options.Progress("loading image " + image)
		if err := n.LoadImage(ctx, imageFile(n.options.BinDir, image)); err != nil {
			return err
		}
	}
	return nil
}

// LoadImage imports the image archive at an absolute path into the node's containerd.
func (n *Node) LoadImage(ctx context.Context, archive string) error {
	command := n.inRuntimeNamespaces("ctr", "--namespace=k8s.io", "images", "import", archive)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...) // #nosec G204 -- a fixed command and a file name
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("load image %s: %w: %s", archive, err, strings.TrimSpace(string(out)))
	}
	return nil
}

func imageFile(binDir, image string) string { return filepath.Join(binDir, "images", image+".tar") }

func (n *Node) startKubelet(group *child.Group, c *controlplane.ControlPlane) error {
	kubeconfig, err := c.IdentityFile(controlplane.Kubelet)
	if err != nil {
		return err
	}
	// kubelet gives this resolv.conf to pods. It is a placeholder, because the cluster has no DNS service.
	if err := os.WriteFile(filepath.Join(n.dir, "resolv.conf"), []byte("nameserver 127.0.0.1\n"), 0o600); err != nil {
		return fmt.Errorf("write resolv.conf of pods: %w", err)
	}
	s := templateData{Dir: n.dir, Name: n.name, Address: n.Address(), AuthorityFile: c.AuthorityFile()}
	if err := n.writeFiles(s, "kubelet.yaml"); err != nil {
		return err
	}
	_, err = group.Start(child.Spec{Name: "kubelet", Command: n.inRuntimeNamespaces(
		filepath.Join(n.options.BinDir, "kubelet"),
		"--config="+filepath.Join(n.dir, "kubelet.yaml"),
		"--kubeconfig="+kubeconfig,
		"--hostname-override="+controlplane.NodeName,
		"--node-ip="+n.Address(),
		"--root-dir="+filepath.Join(n.dir, "kubelet"),
		"--cert-dir="+filepath.Join(n.dir, "kubelet/pki"),
	)})
	return err
}

func (n *Node) startKubeProxy(group *child.Group, c *controlplane.ControlPlane) error {
	kubeconfig, err := c.IdentityFile(controlplane.KubeProxy)
	if err != nil {
		return err
	}
	s := templateData{PodCIDR: n.podCIDR(), NodeName: controlplane.NodeName, ProxyKubeconfig: kubeconfig}
	if err := n.writeFiles(s, "kube-proxy.yaml"); err != nil {
		return err
	}
	_, err = group.Start(child.Spec{Name: "kube-proxy", Command: append(n.Prefix(),
		filepath.Join(n.options.BinDir, "kube-proxy"), "--config="+filepath.Join(n.dir, "kube-proxy.yaml"))})
	return err
}
