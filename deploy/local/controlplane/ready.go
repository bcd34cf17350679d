package controlplane

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
)

const (
	// startTimeout is generous: a loaded machine with two cores needs half a minute.
	startTimeout = 3 * time.Minute
	pollEvery    = 100 * time.Millisecond
	callTimeout  = 5 * time.Second
)

// waitReady waits until /readyz succeeds and the default and kube-system namespaces exist.
func (c *ControlPlane) waitReady(ctx context.Context) error {
	return c.await(ctx, "the Kubernetes API server to be ready", func(ctx context.Context, k *typed.CoreV1Client) error {
		if _, err := k.RESTClient().Get().AbsPath("/readyz").DoRaw(ctx); err != nil {
			return fmt.Errorf("get /readyz: %w", err)
		}
		for _, ns := range []string{metav1.NamespaceDefault, metav1.NamespaceSystem} {
			if _, err := k.Namespaces().Get(ctx, ns, metav1.GetOptions{}); err != nil {
				return fmt.Errorf("read namespace %s: %w", ns, err)
			}
		}
		return nil
	})
}

// checkAPIServer requests /livez/ping, because /livez also fails while etcd is down.
func (c *ControlPlane) checkAPIServer(ctx context.Context) error {
	k, err := typed.NewForConfig(c.Config)
	if err != nil {
		return fmt.Errorf("connect to the local API server: %w", err)
	}

	return k.RESTClient().Get().AbsPath("/livez/ping").Do(ctx).Error()
}

// WaitNode waits until the node is Ready and the default service account exists, which pods require. It ignores a
// Ready condition whose heartbeat is older than `since`, because a previous run of the cluster left that condition
// in etcd.
func (c *ControlPlane) WaitNode(ctx context.Context, since time.Time) error {
	return c.await(ctx, "the node to be ready", func(ctx context.Context, k *typed.CoreV1Client) error {
		node, err := k.Nodes().Get(ctx, NodeName, metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("read node %s: %w", NodeName, err)
		}
		if !nodeReady(node, since) {
			return errors.New("node " + NodeName + " is not ready yet")
		}
		if _, err = k.ServiceAccounts(metav1.NamespaceDefault).Get(ctx, "default", metav1.GetOptions{}); err != nil {
			return fmt.Errorf("read the default service account: %w", err)
		}
		return nil
	})
}

func nodeReady(node *corev1.Node, since time.Time) bool {
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			// API timestamps have a resolution of one second.
			return c.Status == corev1.ConditionTrue && !c.LastHeartbeatTime.Time.Before(since.Truncate(time.Second))
		}
	}
	return false
}

// await polls `check` until it succeeds. It fails if one of the cluster's processes exits, ctx is done or
// startTimeout passes.
func (c *ControlPlane) await(ctx context.Context, what string, check func(context.Context, *typed.CoreV1Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	k, err := typed.NewForConfig(c.Config)
	if err != nil {
		return fmt.Errorf("connect to the local API server: %w", err)
	}
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		err := check(call, k)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-c.group.Done():
			return c.group.Err()
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w (last error: %w; logs: %s)", what, ctx.Err(), err, filepath.Join(c.options.Dir, "log"))
		case <-tick.C:
		}
	}
}
