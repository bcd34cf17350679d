package contexts

import (
	"fmt"
	"sync"

	_ "k8s.io/client-go/plugin/pkg/client/auth/oidc" // registers `auth-provider: oidc` for every kubeconfig that the program loads
	"k8s.io/client-go/rest"
)

// persisting serializes writes to kubeconfigs, because client-go fails instead of waiting for its lock file.
var persisting sync.Mutex

// shareAuthProvider prepares a kubeconfig's auth-provider for several contexts at once. client-go caches one provider for
// each server, so two clusters with the same user would both spend a refresh token that may be valid only once.
func shareAuthProvider(config *rest.Config) error {
	if config.AuthProvider == nil {
		return nil
	}

	// The first argument is only a key of that cache.
	provider, err := rest.GetAuthProvider(fmt.Sprint(config.AuthProvider.Config), config.AuthProvider, serialPersister{config.AuthConfigPersister})
	if err != nil {
		return err
	}

	config.AuthProvider = nil
	config.Wrap(provider.WrapTransport)

	return nil
}

// serialPersister stores refreshed tokens in the kubeconfig.
type serialPersister struct {
	next rest.AuthProviderConfigPersister
}

func (p serialPersister) Persist(settings map[string]string) error {
	persisting.Lock()
	defer persisting.Unlock()

	return p.next.Persist(settings)
}
