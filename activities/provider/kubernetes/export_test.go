package kubernetes

import "sigs.k8s.io/controller-runtime/pkg/client"

// New returns a Provider that uses c. Unlike one from Builder, it does not detect OpenShift or GKE Autopilot.
func New(c client.Client, o Options) (*Provider, error) {
	return newIn(&cluster{client: c, foreign: o.Kubeconfig != ""}, o)
}
