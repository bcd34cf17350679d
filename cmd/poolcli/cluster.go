package poolcli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// clusterTimeout bounds a request to Kubernetes.
const clusterTimeout = 30 * time.Second

// chartAPI selects the objects of the chart's API.
var chartAPI = client.MatchingLabels{"app.kubernetes.io/name": "fairlead", "app.kubernetes.io/component": "api"}

// cluster is a context of a kubeconfig.
type cluster struct {
	client.Client

	host, namespace string
}

// openCluster opens the context that flags select, or else the kubeconfig's current one.
func openCluster(flags *pflag.FlagSet, kubeconfig string, timeout time.Duration) (*cluster, error) {
	loader, err := contexts.Kubeconfig(flags, cli.ServerKubeconfig(kubeconfig))
	if err != nil {
		return nil, err
	}

	config, err := loader.ClientConfig()
	if err != nil {
		return nil, err
	}

	namespace, _, err := loader.Namespace()
	if err != nil {
		return nil, err
	}

	scheme, err := kube.Scheme()
	if err != nil {
		return nil, err
	}

	// Disable client-side rate limiting. When --timeout is about to expire, the limiter returns an error of its
	// own, which importer.wait would not recognize as a timeout.
	config.QPS = -1
	config.Timeout = timeout
	c, err := client.New(unreadable.Config(config), client.Options{Scheme: scheme})

	return &cluster{Client: c, host: config.Host, namespace: namespace}, err
}

// namespaceOf returns the namespace that a pool's bare name stands for. That is the context's, unless the context has
// none of its own and the pool exists only where the chart's API stores pools. A pool elsewhere may be another team's.
func (c *cluster) namespaceOf(ctx context.Context, name string) (string, error) {
	if c.namespace != metav1.NamespaceDefault || !apierrors.IsNotFound(c.getPool(ctx, c.namespace, name)) {
		return c.namespace, nil
	}

	var accounts corev1.ServiceAccountList

	err := c.List(ctx, &accounts, chartAPI)
	if len(accounts.Items) == 1 {
		if err = c.getPool(ctx, accounts.Items[0].Namespace, name); err == nil {
			return accounts.Items[0].Namespace, nil
		}
	}

	if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
		return "", fmt.Errorf("search for pool %s: %w", name, err)
	}

	return c.namespace, nil
}

func (c *cluster) getPool(ctx context.Context, namespace, name string) error {
	return c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &crawl.ProxyPool{})
}
