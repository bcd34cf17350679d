// Package kube provides the Kubernetes client configuration, scheme and cluster ID that all
// components share.
package kube

import (
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Load reads a kubeconfig file. If file is empty, it tries $KUBECONFIG, ~/.kube/config and the
// in-cluster configuration.
func Load(file string) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = file
	return unlimited(clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig())
}

// Decode parses the contents of a kubeconfig file.
func Decode(data []byte) (*rest.Config, error) {
	return unlimited(clientcmd.RESTConfigFromKubeConfig(data))
}

// unlimited disables client-side rate limiting in favor of API Priority and Fairness.
func unlimited(c *rest.Config, err error) (*rest.Config, error) {
	if err != nil {
		return nil, err
	}
	c.QPS = -1
	return c, nil
}
