package localtest

import (
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// AsServiceAccount returns a config that authenticates with a token of the given service account, as a pod does.
func AsServiceAccount(t *testing.T, live client.Client, config *rest.Config, account *corev1.ServiceAccount) *rest.Config {
	t.Helper()
	token := &authenticationv1.TokenRequest{}
	if err := live.SubResource("token").Create(t.Context(), account, token); err != nil {
		t.Fatal(err)
	}
	limited := rest.AnonymousClientConfig(config)
	limited.BearerToken = token.Status.Token
	return limited
}
