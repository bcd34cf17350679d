package contexts_test

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"example.com/fairlead/cmd/contexts"
)

func TestAnOIDCTokenIsRefreshedOnceForAllClustersAndStored(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())

	idToken := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"exp":99999999999}`)) + ".x"

	// The server is the identity provider, whose refresh tokens work once, and also clusters without pods.
	var spent sync.Map

	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")

		switch {
		case r.URL.Path == "/.well-known/openid-configuration":
			_, _ = fmt.Fprintf(w, `{"token_endpoint":"https://%s/token"}`, r.Host)
		case r.URL.Path == "/token":
			if _, again := spent.LoadOrStore(r.FormValue("refresh_token"), true); again {
				w.WriteHeader(http.StatusBadRequest)
			}

			_, _ = fmt.Fprintf(w, `{"access_token":"unused","id_token":%q,"refresh_token":"next-%s"}`, idToken, r.FormValue("refresh_token"))
		case r.Header.Get("Authorization") == "Bearer "+idToken:
			_, _ = fmt.Fprint(w, `{"kind":"PodList","apiVersion":"v1"}`)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	config := clientcmdapi.NewConfig()

	for name, user := range map[string]string{"a": "first", "b": "first", "c": "second"} {
		config.Clusters[name] = &clientcmdapi.Cluster{Server: server.URL + "/" + name, CertificateAuthorityData: ca}
		config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: user}
		config.AuthInfos[user] = &clientcmdapi.AuthInfo{AuthProvider: &clientcmdapi.AuthProviderConfig{Name: "oidc", Config: map[string]string{
			"idp-issuer-url": server.URL, "idp-certificate-authority-data": base64.StdEncoding.EncodeToString(ca), "client-id": "cli", "refresh-token": user,
		}}}
	}

	file := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*config, file); err != nil {
		t.Fatal(err)
	}

	all, err := contexts.All(file)
	if err != nil {
		t.Fatal(err)
	}

	var running sync.WaitGroup

	for name, c := range all {
		running.Go(func() {
			if _, err := c.Connect(t.Context(), t.Log); !strings.Contains(fmt.Sprint(err), "the cluster has no pod") {
				t.Errorf("context %s: error = %v, want an empty list of pods", name, err)
			}
		})
	}

	running.Wait()

	for user, stored := range clientcmd.GetConfigFromFileOrDie(file).AuthInfos {
		if got := stored.AuthProvider.Config; got["id-token"] != idToken || got["refresh-token"] != "next-"+user {
			t.Errorf("stored settings of %s = %v, want the refreshed tokens", user, got)
		}
	}
}
