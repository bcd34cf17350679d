package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/kube"
)

// identityTimeout limits the request for a cluster's UID, so that an unresponsive cluster cannot block a Proxy's
// workflow.
const identityTimeout = 5 * time.Second

// clusterSeparator separates the namespace from the cluster UID in a place. A place is the string that says where
// an instance runs: "<namespace>", or "<namespace>@<cluster UID>" if the provider setting kubernetes.kubeconfig is
// set.
const clusterSeparator = "@"

// cluster is the cluster that runs the pods. It is foreign if kubernetes.kubeconfig is set; otherwise it is the
// cluster that holds the Proxies. A foreign cluster is identified by the UID of its kube-system namespace,
// which is cached after the first successful read.
type cluster struct {
	client  client.Client
	foreign bool
	// discovery is nil if the provider was given only a client.
	discovery *discovery.DiscoveryClient
	// transport, if set, reloads the kubeconfig, and resets uid if that has changed.
	transport fileutil.CurrentTransport

	uid atomic.Pointer[string]
}

// suffix returns what follows the namespace in a place: "@<cluster UID>" for a foreign cluster, and otherwise "".
func (c *cluster) suffix(ctx context.Context) (string, error) {
	if !c.foreign {
		return "", nil
	}

	if c.transport != nil {
		c.transport()
	}

	if uid := c.uid.Load(); uid != nil {
		return clusterSeparator + *uid, nil
	}
	ctx, cancel := context.WithTimeout(ctx, identityTimeout)
	defer cancel()
	uid, err := kube.Identity(ctx, c.client)
	if err != nil {
		return "", fmt.Errorf("identify the cluster of kubernetes.kubeconfig: %w: %w", err, provider.ErrTransient)
	}
	c.uid.Store(&uid)
	return clusterSeparator + uid, nil
}

// Places returns one place: the namespace, followed by the cluster UID if kubeconfig is set.
func (p *Provider) Places(ctx context.Context, namespace string, _ *crawl.ProxySpec) ([]string, error) {
	suffix, err := p.cluster.suffix(ctx)
	if err != nil {
		return nil, err
	}
	return []string{cmp.Or(p.settings.Namespace, namespace) + suffix}, nil
}

// checkPlace validates id and returns the cluster's place suffix. It fails if the instance was created in a
// different cluster, because a lookup in this cluster would wrongly report the instance as deleted.
func (p *Provider) checkPlace(ctx context.Context, id provider.ID) (suffix string, err error) {
	for _, part := range []struct{ what, value string }{{"name", id.Name}, {"namespace", key(id).Namespace}} {
		if problems := validation.IsDNS1123Label(part.value); len(problems) > 0 {
			return "", fmt.Errorf("%s %q of instance %s/%s: %s: %w",
				part.what, part.value, id.Place, id.Name, strings.Join(problems, "; "), provider.ErrPermanent)
		}
	}
	if suffix, err = p.cluster.suffix(ctx); err != nil {
		return "", err
	}
	if key(id).Namespace+suffix != id.Place {
		return "", fmt.Errorf("instance %s is in another cluster (%s) than the one that kubernetes.kubeconfig points to (%s); restore the previous kubeconfig, and add a separate provider for the new cluster: %w",
			id.Name, id.Place, cmp.Or(strings.TrimPrefix(suffix, clusterSeparator), "the Proxies' own"), provider.ErrTransient)
	}
	return suffix, nil
}

// key returns the key of an instance's pod and Secret.
func key(id provider.ID) client.ObjectKey {
	namespace, _, _ := strings.Cut(id.Place, clusterSeparator)
	return client.ObjectKey{Namespace: namespace, Name: id.Name}
}
