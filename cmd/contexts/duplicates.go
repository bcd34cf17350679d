package contexts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// route is how a kubeconfig's context leads to its cluster.
type route struct {
	// server includes the path, the proxy and the TLS name, by each of which a gateway may choose the cluster.
	server [3]string
	// login has the names of the kubeconfig's cluster and user. A gateway such as Teleport chooses the cluster by the
	// credentials, so only contexts with the same login are known to share a cluster before they have reached it.
	login [2]string
}

// accessLevel is what a context can do with its installation, from most to least.
type accessLevel int

const (
	canOperate accessLevel = iota
	canRead
	hasFailed
)

// outcome is the result of reaching a cluster. Unlike Cluster.Err, it does not change afterwards.
type outcome struct {
	// apiPod identifies the installation, if it is known. A release's name does not, because most clusters have the same.
	apiPod  string
	access  accessLevel
	failure string
}

// routeOf requires a kubeconfig's context whose ClientConfig has succeeded.
func routeOf(c Context) route {
	config, _ := c.Kube.RawConfig() // it is in memory
	names := config.Contexts[c.Name]
	cluster := config.Clusters[names.Cluster]

	return route{server: [3]string{cluster.Server, cluster.ProxyURL, cluster.TLSServerName}, login: [2]string{names.Cluster, names.AuthInfo}}
}

// identify finds the release as Connect does, and returns its API pod. It also succeeds for a user who may not read the
// tokens.
func (c *Cluster) identify(ctx context.Context) (apiPod string, err error) {
	r, err := openCluster(c.Kube)
	if err != nil {
		return "", err
	}

	pods, err := r.listPods(ctx)
	if err != nil {
		return "", err
	}

	pod, err := chooseRelease(pods)
	if err != nil {
		return "", err
	}

	return fmt.Sprint(c.route.server, pod.Namespace, "/", pod.Name, "/", pod.UID), nil
}

// hasSubstitute reports whether another context of the same server stands for c. It waits for those that could, except that
// a context that can operate waits for no other user's sign-in, which may take minutes.
func (c *Cluster) hasSubstitute() bool {
	operates := c.outcome.access == canOperate

	found := slices.ContainsFunc(c.sameServer, func(other *Cluster) bool {
		signsInSeparately := other.signIn != nil && other.route.login != c.route.login
		if operates && (other.Name > c.Name || signsInSeparately) {
			return false
		}

		<-other.reached

		return other.standsFor(c)
	})
	if found || !operates || c.outcome.apiPod == "" {
		return found
	}

	// Among users who sign in separately, the first to arrive acts.
	_, taken := c.operated.LoadOrStore(c.outcome.apiPod, true)

	return taken
}

// standsFor reports whether c makes other redundant. In doubt it does not, because a freeze must miss no cluster.
func (c *Cluster) standsFor(other *Cluster) bool {
	ours := c.outcome
	theirs := other.outcome
	isPreferred := cmp.Or(cmp.Compare(ours.access, theirs.access), cmp.Compare(c.Name, other.Name)) < 0

	if theirs.apiPod != "" {
		return ours.apiPod == theirs.apiPod && isPreferred
	}

	// One row reports a failure that both have.
	return theirs.access == hasFailed && c.route.login == other.route.login && ours == theirs && isPreferred
}
