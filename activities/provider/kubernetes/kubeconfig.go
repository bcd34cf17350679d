package kubernetes

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/kube"
)

// openForeign returns the cluster of a kubeconfig file. Its client uses the file's current credentials and CA.
func openForeign(path string) (*cluster, error) {
	var first *rest.Config

	c := &cluster{foreign: true}

	transport, err := fileutil.OpenCredential("kubeconfig", path, func([]byte) (http.RoundTripper, error) {
		config, err := kube.Load(path)
		first = cmp.Or(first, config)

		switch {
		case err != nil:
			return nil, err
		case config.Host != first.Host:
			return nil, fmt.Errorf("its server is no longer %s; restart the worker to use another", first.Host)
		case hasLogin(first) && !hasLogin(config):
			return nil, errors.New("its user has no credentials")
		}

		// A recreated cluster can have the same address.
		c.uid.Store(nil)

		config.UserAgent = rest.DefaultKubernetesUserAgent()

		return rest.TransportFor(config)
	})
	if err != nil {
		return nil, err
	}

	c.transport = transport
	httpClient := &http.Client{Transport: c.transport}

	c.discovery, err = discovery.NewDiscoveryClientForConfigAndClient(first, httpClient)
	if err != nil {
		return nil, err
	}

	c.client, err = client.NewWithWatch(first, client.Options{Mapper: staticMapper(), HTTPClient: httpClient})

	return c, err
}

// hasLogin is false for a kubeconfig that is cut off before its users, which client-go accepts.
func hasLogin(c *rest.Config) bool {
	return c.BearerToken != "" || c.KeyFile != "" || len(c.KeyData) > 0 || c.Username != "" || c.ExecProvider != nil || c.AuthProvider != nil
}
